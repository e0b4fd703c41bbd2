"""Makes the object of `Node.reading`, and starts its tasks. A board unloads this afterwards."""

from raft.app.settings.reading import TASK_NAME, Reading, follow_readings
from raft.app.settings.reading_keys import NAME, SENSORS
from raft.interpreter import IS_CLIENT

TYPE_CHECKING = False  # as in `typing`, which MicroPython lacks
if TYPE_CHECKING:
    from typing import Callable

    from raft.app.settings import DeclaringNode


def declare_reading(
    node: "DeclaringNode", measure: "Callable | None", tolerance: "float | None", *arguments: object
) -> Reading:
    """arguments: see `reading_form.checked_row`. Raises ValueError."""
    from raft.app.settings.reading_form import checked_row, known_reading

    row = checked_row(*(arguments + (measure, tolerance)))  # type: ignore[arg-type]
    reading = known_reading(node, row)
    if not reading:
        if not node.readings:
            node.about["sensors"] = {}
            if IS_CLIENT:
                node.follow(SENSORS)
            node.beside(TASK_NAME, follow_readings, node)
        reading = Reading(node, row)
        node.readings.append(reading)
    if tolerance is not None:
        reading.allowed_difference = tolerance
    if measure:
        node._start_loaded(row[NAME], reading.take_samples, measure)
    return reading
