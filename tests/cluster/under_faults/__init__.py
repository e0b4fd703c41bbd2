"""Tests of clusters under faults, with the simulator and the checkers of tests/cluster/."""
