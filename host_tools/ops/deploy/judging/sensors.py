"""Finds how long an app's sensors may take for their first samples after a start."""

import ast

from host_tools.toolchain.analysis.description import Description

MAX_WAIT_S = 600.0  # Scheduled runs wait no longer for a reading either.
DEFAULT_AGE_S = 120  # of `Node.reading`
JOB_METHODS = {"exclusive", "schedule", "leader_only", "lock"}


def first_sample_s(app: Description, name: str) -> float | None:
    """The `max_age_s` of that reading, or None if that is unknown or too long to wait for."""
    for call in app.node_calls("reading"):
        age_s = call.get("max_age_s", DEFAULT_AGE_S)
        if call.name == name and isinstance(age_s, int):
            return age_s if age_s <= MAX_WAIT_S else None
    return None


def may_job_measure(app: Description) -> bool:
    """Whether a job may reach a call of `report`. A board without that job then has no samples."""
    nodes = [node for tree in app.trees.values() for node in ast.walk(tree)]
    functions = [node for node in nodes if isinstance(node, ast.FunctionDef | ast.AsyncFunctionDef)]
    users = [_names(node) for node in nodes if node in functions or isinstance(node, ast.Call)]
    reached = {name for names in users if names & JOB_METHODS for name in names}
    while more := {n for one in functions if one.name in reached for n in _names(one)} - reached:
        reached |= more
    return "report" in reached


def _names(tree: ast.AST) -> set[str]:
    return {getattr(node, "id", getattr(node, "attr", "")) for node in ast.walk(tree)}
