"""Runs the same app through the same faults on two versions, and compares what an owner sees.

The other judges encode the product's rules, so they agree with a rule that is wrong. This one knows
no rule: it asks only whether anything has changed since the last release.

seeds.py makes a scenario.Scenario from a seed and one of the apps in apps.py. versions.py starts a
process for each version, in which simulator.py plays the scenario and measures it. differences.py
compares the measurements, and intended.py lists the differences that are allowed.
"""
