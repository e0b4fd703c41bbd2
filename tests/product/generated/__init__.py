"""Apps that a seed generates, under faults and edits, judged as their owner would judge them.

apps.py generates an app. seeds.py decides what happens to it. garden.py runs it, and notes in a
diary.Diary what the owner did and what could be seen from outside. owner.py and verdicts.py judge
that diary; they import nothing of the product.
"""
