"""What differs between MicroPython and CPython, decided once.

ticks_ms() -> int: wraps at 2^30 on a board; only `ticks_diff(later, earlier)` is meaningful.
sleep_ms(ms): to be awaited. print_exception(e): the whole traceback to stdout.
free_heap() -> int | None: bytes. aes_cbc(key, iv): as `cryptolib.aes` in CBC mode.
collect_early(), enlarge_heap(loan), forget(name), unload(name), uncancel(task),
is_cancelled(task), serve(endpoint, handle), sync(file), sync_folder(path): see there.
HAS_PSRAM: whether there is a heap of megabytes. SMALL_HEAP: if not, all that takes room there, and
has a bound, has a lower one; what is linked for a kind of board without PSRAM takes it for granted.
WAKES_LATE: whether who waits for a socket is woken by ticks of 10 ms, unless a task stays awake.
IS_CPYTHON: for the few places where another way is faster there; a board gets none of them.
JOINS_DATAGRAMS: whether `read_into` may give several datagrams in one piece.
MAX_EMPTY: empty datagrams in a row that a socket may give without being closed: more than can wait
in one.
"""

import gc
import os
import sys
import time

GROWN_BYTES = 112000  # on an ESP32; the linker substitutes what was measured on another chip
SPARED_BYTES = 10240  # at the end of a small heap, which garbage is kept out of
LEAST_GARBAGE = 4096  # bytes between two collections, however little room there is
OVERDUE_MS = 10  # for so long, datagrams may go before a task that is due
WAKES_LATE = sys.platform == "esp32"

# The linker replaces these flags by what it knows of a board and its app, and drops the code that
# can't run then (host_tools/toolchain/firmware/linked_firmware.py).
IS_CLIENT = False  # the board holds no log (manual/apps.md)
USES_TLS = False  # it is a client board without PSRAM, and its app uses TLS
MAY_JOIN = True  # it has a Wi-Fi network
MAY_USE_ESPNOW = True  # it has ESP-NOW as a link
MAY_SET_CLOCK = True  # its configuration sets the processor's frequency
MAY_LEASE = True  # the cluster has lease reads
MAY_DECLARE = True  # the app declares settings
MAY_SHARE = True  # the app has a setting, a dict or a counter
MAY_OPEN_KEYS = True  # the app has a dict or a counter, which it may open after its start
MAY_READ_SENSORS = True  # the app declares readings
MAY_KEEP_LOCKS = True  # the app takes locks outside the runs of its schedules
MAY_PROVE = True  # an output has a `proof`
MAY_PASS_PROOF = True  # the same, or any call with `**` may give it one
MAY_RESUME = True  # a schedule has `resume=True`
MAY_REST = True  # an output has a `min_off_s` or an `interlock`
MAY_INTERLOCK = True  # an output has an `interlock`, or any call with `**` may give it one
MAY_MARK = True  # a step of a run may have `repeat`
MAY_ADD_MACHINE = True  # the app has a state machine of its own
MAY_USE_CLOCK = True  # the app uses the time of day
APP_CREATES_TASKS = True  # the app calls asyncio to start tasks
APP_HAS_SETTINGS = False  # it is known to call `Node.setting`

on_stopped_clock: list = []  # a board's functions that reset it; the last one is called
forgotten = [0]  # counts unloaded modules; add `len(sys.modules)` to count all imports

if sys.implementation.name == "micropython":
    import asyncio
    from asyncio import core as _core

    # On a board, what it may grow by is counted as free. Without PSRAM that is less than 512 KB.
    HAS_PSRAM = gc.mem_alloc() + gc.mem_free() >= 512 * 1024
    SMALL_HEAP = not HAS_PSRAM

    ticks_ms = time.ticks_ms
    ticks_diff = time.ticks_diff
    sleep_ms = asyncio.sleep_ms
    print_exception = sys.print_exception

    _loan = 0

    def _left():
        """Of what a heap has that has grown once: the rest is the radio's."""
        return GROWN_BYTES + _loan - gc.mem_alloc()

    def enlarge_heap(loan):
        """The heap has so many bytes more than GROWN_BYTES (board/memory/heap_loan.py)."""
        global _loan
        _loan = loan

    # Not by HAS_PSRAM: firmware that was linked without it may run on a board that has PSRAM.
    free_heap = _left if sys.platform == "esp32" and gc.mem_free() < 512 * 1024 else gc.mem_free

    def collect_early(small_bytes=0):
        """Collect garbage, and again long before the heap is full: returns after how many bytes.

        small_bytes: these, in a small heap; 0: as many as it has room for.
        """
        gc.collect()
        if HAS_PSRAM:
            # A board has taken a quarter of its PSRAM for the heap (board/memory/heap_loan.py).
            room = free_heap() // (16 if WAKES_LATE else 4)
        else:
            room = small_bytes or max(free_heap() - SPARED_BYTES, LEAST_GARBAGE)
        gc.threshold(room)
        return room

    def forget(package, module):
        """Leave a module to those who have imported it; once they are done, it can be collected."""
        # A package gets the attribute when the import has ended. Until then the module stays.
        if module in sys.modules[package].__dict__:
            forgotten[0] += 1
            delattr(sys.modules[package], module)
            return sys.modules.pop(package + "." + module)

    def unload(package, module):
        """Forget a module that nobody needs again, so that its code can be collected."""
        gone = forget(package, module)
        # A collection takes for a pointer whatever looks like one on the stack: what the module has
        # must not hang on one that is left of the module itself.
        for name in dir(gone):
            if name[:2] != "__":
                delattr(gone, name)

    def uncancel(task):
        """Another exception takes the place of a task's CancelledError; nobody counts here."""

    def is_cancelled(task):
        """Whether somebody has cancelled the task; nobody counts here."""
        return False

    _served: list = []  # (endpoint, handler, task) of each call of `serve`

    def _wait(ms: int) -> None:
        """Takes the place of asyncio's wait for sockets on an ESP32."""
        # After some 255 calls of `Timer.init` the ticks stay at 0, and this wait would never end.
        if not ticks_ms() and not time.ticks_us() and on_stopped_clock:
            on_stopped_clock[-1]()
        queue = _core._io_queue
        try:
            # While a task is overdue, sockets queue behind it. Otherwise a flood would starve it.
            if IS_CLIENT or _is_task_overdue():
                type(queue).wait_io_event(queue, ms)
            else:
                has_others = False
                for ready in queue.poller.ipoll(ms):
                    has_others |= not _handle_at_once(ready[0])
                if has_others:
                    type(queue).wait_io_event(queue, 0)
        except OSError:
            # `poll` raises EIO, which would end the event loop, while waiting datagrams have all of
            # the radio's memory. Reading them frees it.
            time.sleep_ms(1)
            for served in _served:
                served[1]()

    def _is_task_overdue() -> bool:
        first = _core._task_queue.peek()
        return first and ticks_diff(_core.ticks(), first.ph_key) > OVERDUE_MS

    def _handle_at_once(sock) -> bool:
        """Call the socket's handler in the name of its task; False if `serve` doesn't have it.

        To wake that task, asyncio would unregister the socket, poll again and register it anew.
        """
        for endpoint, handle, task in _served:
            if endpoint.socket is sock:
                _core.cur_task, error = task, None
                try:
                    handle()
                except (Exception, asyncio.CancelledError) as e:
                    error = e
                if error or endpoint.socket is not sock:
                    # The task raises the error, or waits for the socket that was opened anew.
                    _core._io_queue.remove(task)
                    _core._task_queue.push(task)
                    task.data = error
                return True
        return False

    def serve(endpoint, handle):
        """Await it: calls `handle()` whenever `endpoint.socket` has something to read; for ever."""
        # MicroPython's asyncio has streams and no datagrams; its queue takes any socket
        # (extmod/asyncio/stream.py waits the same way).
        if sys.platform == "esp32":
            _core._io_queue.wait_io_event = _wait
        served = endpoint, handle, _core.cur_task
        _served.append(served)
        try:
            while True:
                yield _core._io_queue.queue_read(endpoint.socket)
                handle()
        finally:
            _served.remove(served)

    def read_into(sock, buf):
        """How many bytes were read into `buf`; None if none wait."""
        return sock.readinto(buf)

    def sync(file) -> None:
        """Make what was written durable. On the Unix port, `flush` calls fsync(2)."""
        file.flush()

    def sync_folder(path) -> None:
        """The same for the names in a folder. A board's file systems do that at each change."""
        try:
            folder = open(path, "rb")  # noqa: SIM115 - only its opening may fail in silence
        except OSError:
            return
        with folder:
            folder.flush()

    def aes_cbc(key, iv):
        """AES in CBC mode, for one direction. Each call continues the chain."""
        from cryptolib import aes

        return aes(key, 2, iv)

    IS_CPYTHON = False
    JOINS_DATAGRAMS = True
    MAX_EMPTY = 8 if sys.platform == "esp32" else 512
    NAME = "MicroPython %d.%d.%d" % sys.implementation.version[:3]
else:
    import functools

    HAS_PSRAM = True
    SMALL_HEAP = False

    def ticks_ms():
        return time.monotonic_ns() // 1_000_000

    def ticks_diff(later, earlier):
        return later - earlier

    def sleep_ms(ms):
        import asyncio  # here: it takes long to import, and a blocking client does without

        return asyncio.sleep(ms / 1000)

    def print_exception(e):
        import traceback

        traceback.print_exception(e, file=sys.stdout)

    def free_heap():
        return None

    def enlarge_heap(loan):
        """CPython's heap has no end."""

    def collect_early(small_bytes=0):
        """CPython's memory doesn't fragment that way."""

    def forget(package, module):
        """CPython has the memory."""

    unload = forget

    def uncancel(task):
        """Another exception takes the place of a task's CancelledError."""
        task.uncancel()

    def is_cancelled(task):
        """Whether somebody has cancelled the task, and it is about to end."""
        return task.cancelling() > 0

    async def serve(endpoint, handle):
        """Call `handle()` whenever `endpoint.socket` has something to read; for ever."""
        import asyncio

        # From the loop's own callback: a task that waits would wake one turn of it later.
        loop = asyncio.get_running_loop()
        while True:
            ended = loop.create_future()
            number = endpoint.socket.fileno()
            endpoint.on_reopen = functools.partial(loop.call_soon, _end, ended)
            try:
                loop.add_reader(number, _handle, handle, ended)
            except NotImplementedError:
                break
            # On Windows, a closed socket that is still registered would end the event loop.
            endpoint.before_close = functools.partial(loop.remove_reader, number)
            try:
                await ended
            finally:
                if vars(endpoint).pop("before_close", None):
                    loop.remove_reader(number)
        await _serve_by_thread(loop, endpoint, handle)

    async def _serve_by_thread(loop, endpoint, handle):
        """Windows' default event loop can't wait until a socket is readable, so a thread does."""
        from concurrent.futures import ThreadPoolExecutor
        from select import select

        with ThreadPoolExecutor(1) as thread:  # it notices a cancellation within its timeout
            while True:
                ready = await loop.run_in_executor(thread, select, [endpoint.socket], [], [], 0.05)
                if ready[0]:
                    handle()

    def _handle(handle, ended):
        if ended.done():
            return
        try:
            handle()
        except (KeyboardInterrupt, SystemExit):
            raise
        except BaseException as e:  # a CancelledError, too: asyncio would print it and go on
            ended.set_exception(e)

    def _end(ended):
        if not ended.done():
            ended.set_result(None)

    def read_into(sock, buf):
        """How many bytes were read into `buf`; None if none wait."""
        try:
            return sock.recv_into(buf)
        except BlockingIOError:
            return None

    def sync(file) -> None:
        """Make what was written durable."""
        file.flush()
        os.fsync(file.fileno())
        if sys.platform == "darwin":  # whose fsync leaves the data in the drive's cache
            import errno
            import fcntl

            try:
                fcntl.fcntl(file.fileno(), fcntl.F_FULLFSYNC)
            except OSError as e:  # A network share has no such call.
                if e.errno in (errno.EIO, errno.ENXIO, errno.ENOSPC):
                    raise

    def sync_folder(path) -> None:
        """The same for the names in a folder. Windows has no call for that."""
        if sys.platform != "win32":
            folder = os.open(path, os.O_RDONLY)
            try:
                os.fsync(folder)
            finally:
                os.close(folder)

    class aes_cbc:
        """AES in CBC mode. Each call continues the chain."""

        def __init__(self, key, iv):
            from cryptography.hazmat.primitives.ciphers import Cipher, algorithms, modes

            cipher = Cipher(algorithms.AES(key), modes.CBC(iv))
            self._encrypt, self._decrypt = cipher.encryptor().update, cipher.decryptor().update

        def encrypt(self, text, to):
            to[:] = self._encrypt(text)

        def decrypt(self, text, to=None):
            if to is None:
                return self._decrypt(text)
            to[:] = self._decrypt(text)

    IS_CPYTHON = True
    JOINS_DATAGRAMS = False
    MAX_EMPTY = 512
    NAME = "CPython %d.%d.%d" % sys.version_info[:3]


def draw(low, high):
    """A random int from `low` to `high`, both included."""
    # Not `random`: on some ports it starts from the same seed on every board.
    return low + int.from_bytes(os.urandom(4), "little") % (high - low + 1)
