"""The Raft algorithm, without input or output. Start reading at raft.py."""
