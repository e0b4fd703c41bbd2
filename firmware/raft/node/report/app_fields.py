"""What the status of a node or a client board says about its app."""

from raft.interpreter import MAY_DECLARE

TYPE_CHECKING = False  # as in `typing`, which MicroPython lacks
if TYPE_CHECKING:
    from typing import Protocol

    from raft.node.report.task_fields import NodeWithTasks

    class NodeWithApp(NodeWithTasks, Protocol):
        facts: list
        readings: list


def app_fields(node: "NodeWithApp") -> dict:
    """A node without an app lacks the attributes of `program.Node`."""
    fields: dict = {}
    runner = getattr(node, "runner", None)
    if not any(["app" in facts for facts in node.facts]):  # See board/app/relaunch.py.
        fields["app"] = "running" if runner else "none"
    elif not runner:
        fields["left_out"] = "app"  # Its declarations still count.
    if MAY_DECLARE:
        declared = getattr(node, "declared", None)
        if declared:
            fields.update(declared.status_fields())
    if getattr(node, "readings", None):
        fields["uses"] = [reading.row[0] for reading in node.readings]
    if runner and (runner.has_failures or runner.dead):
        from raft.node.report.task_fields import task_fields

        fields.update(task_fields(node))
    return fields
