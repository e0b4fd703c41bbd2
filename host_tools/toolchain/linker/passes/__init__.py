"""The passes that make a program smaller, and the analyses that only they use.

`python -m tests.benchmarks.linker` measures the heap that each of these saves:

- dead code removal drops unreferenced functions, methods and classes
- inlining moves a function into its only caller
- renaming replaces private names with ROM names, which take no heap
- name ordering sorts a module's names so that frequent ones take one byte
- error codes replaces error messages with numbers
- class flattening merges a base class with its only subclass
- expression inlining copies one-line functions into their callers
- attribute sharing gives attributes one name if no object has both
- comprehension lowering turns comprehensions into loops
- devirtualization distinguishes methods of the same name, so that they can be inlined
- slot sharing lets local variables share a slot

Constant substitution can't be measured alone, because the other passes depend on it. Slot sharing
mainly reduces garbage: MicroPython allocates large call frames on the heap. Relocation, tail calls,
inlining of small functions, moving defaults into calls, direct imports and the clearing of imports
in loops aren't measured.
"""
