"""Tests of the firmware and raftctl on the virtual boards of tests/boards/."""
