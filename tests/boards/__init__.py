"""Virtual boards, and the long runs on them. Their tests are in on_boards/ and apps/."""
