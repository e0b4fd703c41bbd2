"""Virtual boards, and the long runs on them. The tests that use them are in tests/on_boards/."""
