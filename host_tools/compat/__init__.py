"""What differs between operating systems. `posix.py` and `windows.py` have the same names.

What a node's own process needs is in `virtual/system.py` and `local/runtime/windows.py`.

On Windows, Ctrl-Break takes the place of SIGTERM, and any other end of a node is like a power cut.
`raftctl lock` kills its command without a signal first, and can't while it is suspended itself.
A local node's app has no `select.poll`.
"""

import sys

if sys.platform == "win32":
    from host_tools.compat import windows as _system
    from host_tools.compat.windows_console import Keyboard, is_terminal, prepare_streams
else:
    from host_tools.compat import posix as _system
    from host_tools.compat.posix import Keyboard, is_terminal, prepare_streams

__all__ = ["Keyboard", "is_terminal", "prepare_streams"]

IS_WINDOWS = sys.platform == "win32"
MAX_WAIT_S = _system.MAX_WAIT_S
PYTHON_OPTIONS = _system.PYTHON_OPTIONS

Guarded = _system.Guarded
Process = _system.Process
become = _system.become
clock = _system.clock
create_private = _system.create_private
exit_like = _system.exit_like
file_name = _system.file_name
is_open_elsewhere = _system.is_open_elsewhere
limit_resources = _system.limit_resources
lock_folder = _system.lock_folder
on_stop_signals = _system.on_stop_signals
open_with_lines_low = _system.open_with_lines_low
replace = _system.replace
udp_socket = _system.udp_socket
unlock_folder = _system.unlock_folder
