"""What the firmware and portable tests use of MicroPython's asyncio.

In MicroPython's port to WebAssembly a browser runs the tasks, and nothing waits for sockets. Here
that is as on a board. Tasks and their queues are the interpreter's own.
"""

from .core import (
    CancelledError,
    Task,
    TimeoutError,
    create_task,
    current_task,
    run,
    sleep,
    sleep_ms,
)
from .waiting import Event, Lock, gather, wait_for
