"""The passes that make a program smaller, and the analyses that only they use.

Each figure is the extra heap needed without that pass by the idle leader of three virtual boards,
running the app `everything`. `python -m tests.benchmarks.linker` measures them; runs differ by
about 100 bytes. The figures don't add up, because passes enable each other.

- dead code removal drops unreferenced functions, methods and classes: 8,460 bytes
- inlining moves a function into its only caller: 6,380 bytes
- renaming replaces private names with ROM names, which take no heap: 2,900 bytes
- name ordering sorts a module's names so that frequent ones take one byte: 2,880 bytes
- error codes replaces error messages with numbers: 1,680 bytes
- class flattening merges a base class with its only subclass: 1,540 bytes
- expression inlining copies one-line functions into their callers: 1,460 bytes
- attribute sharing gives attributes one name if no object has both: 2,290 bytes
- comprehension lowering turns comprehensions into loops: 1,220 bytes
- devirtualization distinguishes methods of the same name, so that they can be inlined: 1,140 bytes
- slot sharing lets local variables share a slot: 240 bytes

Constant substitution can't be measured alone, because the other passes depend on it. Slot sharing
mainly reduces garbage: MicroPython allocates large call frames on the heap. Relocation, tail calls,
inlining of small functions, moving defaults into calls and direct imports have no figure here.
"""
