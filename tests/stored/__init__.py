"""What each release has stored, and the tests that open it. See README.md."""
