"""A board's entry: see board/start.py. The same file runs on a desk."""

try:
    from board import versions

    version = versions.enter()
    versions.__dict__.clear()  # else a stale pointer on the stack keeps its code in the heap
    del versions
    from board.start import main
except (ImportError, OSError):
    print("The node isn't on this board, or not all of it: `raftctl deploy` brings it.")
    raise

main(*version)
