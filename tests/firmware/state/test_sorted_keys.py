"""The ordered index of a large heap agrees with `sorted`."""

import random

from raft.state.sorted_keys import BLOCK_KEYS, SortedKeys

PORTABLE = True


def test_it_lists_what_a_set_has_while_blocks_split_and_vanish():
    random.seed(1)
    index, model = SortedKeys(), set()

    def some_key():
        return b"%d" % (random.getrandbits(16) % 700)

    for _ in range(3):
        for _ in range(5 * BLOCK_KEYS):
            key = some_key()
            index.add(key)
            model.add(key)
        for first in b"3", b"2", b"6", b"1", b"0", b"5", b"4", b"":
            ordered = sorted(model)
            for prefix in b"", first, some_key()[:2], some_key():
                for after in b"", prefix, some_key(), b"z":
                    wanted = [key for key in ordered if key > after and key.startswith(prefix)]
                    assert list(index.above(after, prefix)) == wanted
            for key in ordered:
                if key.startswith(first):
                    index.remove(key)
                    model.remove(key)
        assert index._blocks == [[]]
