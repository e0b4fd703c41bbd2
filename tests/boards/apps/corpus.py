"""Small programs, one for each feature of the language and each idiom, and what they print.

Each is the text of `mine.py`, followed by the other files of its folder, each under a line
`--- PATH`. Those in LANGUAGE know nothing of a node, so MicroPython can run them as they are.
"""

LANGUAGE = {
    "names": """
        class Blind:
            def do_raise(self):
                return "up"
            def never_called_by_name(self):
                return 1
        def water_the_plants(litres_per_plant): pass
        print(getattr(Blind(), "do_" + "raise")(), type(Blind()).__name__, Blind.__name__)
        print(water_the_plants.__name__, sorted(n for n in dir(Blind) if n[0] != "_"))
        blind = Blind()
        setattr(blind, "slat" + "_angle", 30)
        print(blind.slat_angle, blind.__dict__, globals()["water_" + "the_plants"](1))
        print(eval("blind.slat_angle + 1"))
        exec("made_later = 5")
        print(made_later)
    """,
    "arguments": """
        def dim(room, percent=50, *rest, fade=False, **more):
            return room, percent, rest, fade, sorted(more.items())
        print(dim(**{"ro" + "om": "hall", "per" + "cent": 30}))
        print(dim("attic", 1, 2, 3, fade=True, colour="red"), (lambda a, b=2: a * b)(b=3, a=4))
    """,
    "errors": """
        class ProbeError(OSError):
            pass
        for error in ProbeError("the probe in the cellar gives no answer"), ValueError("~1|2~"):
            try:
                raise error
            except (ProbeError, ValueError) as e:
                print(type(e).__name__, e.args[0])
            finally:
                print("finally")
        try:
            assert 1 > 2, "the tank holds %d litres at most" % 80
        except AssertionError as e:
            print(e, __debug__)
    """,
    "main guard": """
        import helper
        if __name__ == "__main__":
            print("main", helper.__name__)
        --- helper.py
        if __name__ == "__main__":
            print("self test")
    """,
    "first line": """
        try:
            print(__name__)
        finally:
            pass
    """,
    "classes": """
        class Base:
            count = 0
            def __init__(self, size):
                self._size = size
                Base.count += 1
            @property
            def size(self):
                return self._size
            @size.setter
            def size(self, size):
                self._size = max(0, size)
            @classmethod
            def small(cls):
                return cls(1)
            @staticmethod
            def unit():
                return "cm"
            def __repr__(self):
                return "%s(%d)" % (type(self).__name__, self._size)
        class Mixin:
            def __getattr__(self, name):
                return name.upper()
        class Box(Base, Mixin):
            def __init__(self, size):
                super().__init__(2 * size)
            def __enter__(self):
                return self
            def __exit__(self, *error):
                print("closed")
        with Box.small() as box:
            box.size -= 5
            print(box, box.unit(), box.lid, Base.count)
    """,
    "scopes": """
        total = 0
        def counter():
            count = 0
            def step():
                global total
                nonlocal count
                count += 1
                total += count
                return count
            return step
        def twice(function):
            return lambda *a: (function(*a), function(*a))
        print(twice(counter())(), total, [(n := i * i) for i in range(3)], n)
        del total
        print("total" in globals(), {k: v for k, v in [(1, 2)]}, sorted({c for c in "aab"}))
        len = lambda thing: "own len"
        print(len([]))
    """,
    "generators": """
        def inner():
            print((yield 1))
            return 7
        def outer():
            print((yield from inner()))
            yield 2
        made = outer()
        first, *rest = next(made), made.send("sent"), 3
        for value in made:
            break
        else:
            print(first, rest)
    """,
    "texts": """
        from collections import namedtuple
        Point = namedtuple("Point", "east north")
        reading = 21.456
        print(f"{reading:.1f} °C {reading > 3!r}", "{east}".format(east=Point(1, 2).east), 2**70)
        print(b"\\x00\\xff", "Grüße 🙂", Point(north=1, east=2))
    """,
    "micropython": """
        import micropython, time, utime, uasyncio
        from micropython import const
        _LIMIT = const(3)
        began = time.ticks_ms()
        utime.sleep_ms(1)
        print(_LIMIT, time.ticks_diff(time.ticks_ms(), began) >= 0, hasattr(uasyncio, "sleep_ms"))
    """,
    "star import": """
        from pins import *
        from math import *
        print(RELAY, floor(2.5), "_HIDDEN" in globals())
        --- pins.py
        RELAY = 5
        _HIDDEN = 1
    """,
    "imports for other platforms": """
        import sys
        try:
            import orjson_of_a_desk as json
        except ImportError:
            import json
        if sys.platform == "win32":
            import winreg
        def on_a_computer():
            import threading
        print(json.dumps([1]))
    """,
    "packages": """
        import parts.deep.down as down, plain.module
        from parts import Mailbox
        print(Mailbox.ROOM, down.DEPTH, down.later(), plain.module.__name__)
        print(__import__("by_" + "name").WORD)
        --- parts/__init__.py
        def __getattr__(name):
            if name != "Mailbox":
                raise AttributeError(name)
            return __import__("parts." + name.lower(), None, None, [name]).Mailbox
        --- parts/mailbox.py
        class Mailbox:
            ROOM = 4
        --- parts/deep/__init__.py
        --- parts/deep/down.py
        from ..mailbox import Mailbox
        DEPTH = Mailbox.ROOM + 1
        def later():
            from . import other
            return other.WORD
        --- parts/deep/other.py
        WORD = "later"
        --- plain/module.py
        --- by_name.py
        WORD = "found"
    """,
    "order of modules": """
        import gauge, both, secrets, random, queue
        print(gauge.WHERE, both.WHERE, secrets.SSID, random.WHERE, queue.WHERE)
        --- lib/gauge.py
        WHERE = "lib"
        --- lib/both.py
        WHERE = "lib"
        --- both.py
        WHERE = "beside"
        --- secrets.py
        SSID = "home"
        --- random.py
        WHERE = "own"
        --- lib/queue.py
        WHERE = "own"
    """,
    "a package called like the app": """
        from mine import pump
        print(pump.LITRES, __name__)
        --- mine/__init__.py
        --- mine/pump.py
        LITRES = 3
    """,
    "data files": """
        import os, skin
        for path in "www/index.html", "www/große Seite.txt", "mine/notes.txt", "empty":
            with open(path, "rb") as file:
                print(file.read().strip())
        with open(skin.__file__.rsplit("/", 1)[0] + "/style.css") as file:
            print(file.read().strip(), sorted(os.listdir("www"))[1])
        --- www/index.html
        <h1>Shed</h1>
        --- www/große Seite.txt
        groß
        --- mine/notes.txt
        notes
        --- empty
        --- skin/__init__.py
        --- skin/style.css
        h1 {}
    """,
    "own configuration": """
        import json
        try:
            open("config.json")
        except OSError:
            print("none yet")
        with open("config.json", "w") as file:
            json.dump({"interval_s": 30}, file)
        with open("config.json") as file:
            print(json.load(file))
    """,
    "plugins": """
        import os
        for name in sorted(n for n in os.listdir("plugins") if n.endswith(".py")):
            print(__import__("plugins." + name[:-3], None, None, ["WORD"]).WORD)
        --- plugins/one.py
        WORD = 1
        --- plugins/two.py
        WORD = 2
    """,
}

# Each is (program, what it prints), and has a node called `node`.
API = {
    "errors of the API": (
        """
        from raft.requests import ClusterError, NotCommitted
        import raft.lock
        settings = node.dict(name="settings")
        def attempt(call):
            try:
                call()
            except Exception as e:
                print(type(e).__name__, e)
        def store():
            settings["k"] = 1
        attempt(store)
        attempt(lambda: node.dict("a/b"))
        attempt(lambda: node.lock("pump", ttl_s=1))
        print(type(node).__name__, type(settings).__name__)
        print(issubclass(raft.lock.LockLost, ClusterError), NotCommitted.__name__)
        print(raft.requests.Unknown.__name__)
        print("done")
        node.run()
        """,
        """
        TypeError use await d.set(key, value) or await d.delete(key)
        ValueError a name can't be empty or have '/': 'a/b'
        ValueError a lock's ttl_s is 2 to 3600: 1
        Node Dict
        True NotCommitted
        Unknown
        """,
    ),
    "imports from the firmware": (
        """
        from raft import requests
        from raft.interpreter import NAME, draw, free_heap, sleep_ms, ticks_diff, ticks_ms
        from raft.members import *
        from raft.requests import Gone, Unknown
        @node.task
        async def work():
            client = node.client()
            changes = client.watch(prefix=b"k")
            await sleep_ms(draw(low=1, high=2))
            await client.command(requests.put(b"k", b"[64]"))
            print(await client.get(key=b"k"), (await changes.__anext__())[1:], Gone(3).index)
            print(callable(founders), node.members()[0]["role"], node.cluster > "")
            print("done")
        node.run()
        """,
        """
        b'[64]' (b'k', b'[64]') 3
        True voter True
        """,
    ),
    "methods by computed names": (
        """
        @node.task
        async def work():
            settings = getattr(node, "tcid"[3] + "ict")("settings")
            await getattr(settings, "S".lower() + "et")("k", 1)
            print(await getattr(settings, "D".lower() + "elete")("k"))
            print("done")
        node.run()
        """,
        "True",
    ),
    "async on_role": (
        """
        chief = node.dict("chief")
        @node.on_role
        async def changed(role):
            if role == "leader":
                await chief.set("id", node.id)
                print(chief["id"])
                print("done")
        node.run()
        """,
        "1",
    ),
    "a main coroutine": (
        """
        import asyncio
        hits = node.counter("hits")
        async def main():
            asyncio.create_task(node.serve())
            print(await hits.add(delta=2))
            try:
                await asyncio.wait_for(node.serve(), 0.2)
            except asyncio.TimeoutError:
                print(await hits.add())
            print("done")
            await node.serve()
        asyncio.run(main())
        """,
        "2 \n 3",
    ),
    "a main coroutine that ends": (
        """
        import asyncio
        hits = node.counter("hits")
        async def later():
            await asyncio.sleep(0.5)
            print(await hits.add())
            print("done")
        async def main():
            asyncio.create_task(node.serve())
            asyncio.create_task(later())
        asyncio.run(main())
        """,
        "1",
    ),
    "tasks made before the loop runs": (
        """
        import asyncio
        async def early():
            await asyncio.sleep_ms(10)
            print("done")
        asyncio.create_task(early())
        node.run()
        """,
        "",
    ),
    "changes": (
        """
        import asyncio
        settings, other = node.dict("settings"), node.dict("other")
        seen = []
        settings.on_change(lambda key, value: seen.append(key))
        @node.task
        async def work():
            await settings.set("a", 1)
            changes = settings.changes()
            print(await changes.__anext__())
            while not seen:
                await asyncio.sleep(0.01)
            await other.set("x", 0)
            await settings.set("b", [2])
            await settings.delete("a")
            await settings.set("end", True)
            async for key, value in changes:
                print(key, value)
                if key == "end":
                    break
            while "end" not in seen:
                await asyncio.sleep(0.01)
            print(seen)
            for number in range(100):  # more than the node remembers
                await settings.set("c", number)
            await settings.delete("end")
            print(await changes.__anext__(), await changes.__anext__())
            print("done")
        node.run()
        """,
        """
        ('a', 1)
        b [2]
        a None
        end True
        ['a', 'b', 'a', 'end']
        ('c', 99) ('end', None)
        """,
    ),
    "a state machine, a class of nodes and modules of apps": (
        """
        from apps.helper import Votes
        from .other import WORD
        class Mine(Node):
            def greeting(self):
                self.pixels = self.freq = WORD
                return "%s %d" % (self.pixels, self.id > 0)
        node = Mine.from_config()
        votes = node.machine("votes", Votes())
        @node.task
        async def work():
            print(await votes.command(b"+"), await votes.query(payload=b"?"), node.greeting())
            print("done")
        node.run()
        --- other.py
        WORD = "hello"
        --- helper.py
        class Votes:
            max_bytes = 64
            count = 0
            def apply(self, payload, now):
                self.count += 1
                return b"ok"
            def is_valid(self, payload):
                return True
            room_for = is_valid
            def query(self, payload):
                return b"%d" % self.count
            def snapshot(self):
                return iter([b"%d" % self.count])
            def reset(self):
                self.count = 0
            def restore(self, chunk):
                self.count = int(chunk)
        """,
        "b'ok' b'1' hello 1",
    ),
    "settings": (
        """
        for key in "at", "day", "moment", "limits", "word":
            print(node.settings[key])
        print("done")
        node.run()
        """,
        """
        06:30:00
        2026-03-01
        2026-03-01T06:30:00+01:00
        [{'most': inf}, -inf, nan, 1.5]
        Grüße 🙂
        """,
    ),
    "another directory": (
        """
        import os
        os.chdir("www")
        @node.task
        async def work():
            print(await node.counter("hits").add(), node.status()["node"])
            print("done")
        node.run()
        --- www/index.html
        """,
        "1 1",
    ),
    "values that need the exact codec, and a state machine's checksum": (
        """
        class Last:
            max_bytes, kept = 64, b""
            def apply(self, payload, now): self.kept = payload
            def is_valid(self, payload): return payload.startswith(b"a")
            def room_for(self, payload): return True
            def snapshot(self): yield self.kept
            def checksum(self): return self.kept
            def reset(self): self.kept = b""
            def restore(self, chunk): self.kept = chunk
        last, d = node.machine("last", Last()), node.dict("d")
        @node.task
        async def work():
            print(await last.command(b"a" * 40), node.status()["machines"][2])
            await d.set("k", [chr(0xD83C) + chr(0xDF31), 1e999])
            print(d["k"] == [chr(0x1F331), 1e999])
            print("done")
        node.run()
        """,
        """
        b'' 56321060
        True
        """,
    ),
    "calls that wait, and the copy's age": (
        """
        cars, lane, lock = node.counter("cars"), node.dict("lane"), node.lock("gate")
        @node.task
        async def work():
            print(await cars.add(wait=True), await lane.update("n", abs, -2, wait=True))
            async with lock:
                print(lock.left_ms() > 0, lock.disarm())
            print(node.local_age_s() < 10)
            print("done")
        node.run()
        """,
        """
        1 2
        True None
        True
        """,
    ),
    "schedules": (
        """
        from raft.lock import GiveWay
        relay = node.output(26, lock="pump", min_off_s=1)
        # Before the start, or a local node might get the computer's time first
        print(node.set_time(utc=(2040, 2, 29, 5, 59, 52)), node.utc() // 10)
        @node.schedule(name="pump", at=lambda: "6:00", days="wed", resume=True, late_s=60, ttl_s=10)
        async def water(run):
            relay.on()
            print(run.number, run.done_s > 0, node.local_time()[:5])
            if not run.done_s:
                raise GiveWay("not now")
            await run.sleep(seconds=4.1)
            print(relay.value(), node.status()["jobs"]["pump"][0])
            print("done")
        node.run()
        """,
        """
        True 221410799
        1 False (2040, 2, 29, 6, 0)
        1 True (2040, 2, 29, 6, 0)
        1 running
        """,
    ),
    "an interlock": (
        """
        up = node.output(26, lock="motor", interlock="motor", interlock_s=0.3)
        down = node.output(27, lock="motor", interlock="motor", interlock_s=0.3)
        @node.exclusive("motor")
        async def move(number):
            import asyncio
            for output in up, down:
                output.on()
                print(up.value(), down.value())
                await output.rested()
                await asyncio.sleep(0.2)
                print(up.value(), down.value())
            print("done")
            while True:
                await asyncio.sleep(60)
        node.run()
        """,
        """
        0 0
        1 0
        0 0
        0 1
        """,
    ),
    "turns, proof, a shared lock and the control of jobs": (
        """
        import asyncio
        pump = node.output(26, lock="pump", proof=lambda: pump.value(), proof_s=1)
        job, turns = node.job_control("lawn"), []
        @node.schedule("lawn", every_s=600, lock="pump", rotate=True, resume=True)
        async def lawn(run):
            if run.number == 1:
                run.skip(reason="wet soil")
            pump.on()
            await run.sleep(0.3, repeat=True)
            await run.sleep(60)
        @node.exclusive("duty", rotate=True)
        async def duty(number):
            turns.append(number)
            await asyncio.sleep(600 * (len(turns) - 1))
        async def until(result):
            while [run["result"] for run in await job.history()][:1] != [result]:
                await asyncio.sleep(0.2)
        @node.task
        async def owner():
            await until("skipped")
            await job.run(on=node.id)
            await until("running")
            print(pump.value(), len(turns))
            await job.stop()
            await until("stopped")
            await job.pause(seconds=90)
            print(pump.value(), (await job.state())["paused_s"])
            await job.unpause()
            print([run["reason"] for run in await job.history()])
            print("done")
        node.run()
        """,
        """
        1 2
        0 90
        ['it was stopped on request', 'wet soil']
        """,
    ),
    "declared settings": (
        """
        seconds = node.setting("seconds", 30, min=1, max=600, unit="s")
        mode = node.setting(name="mode", default="eco", options=("eco", "off"))
        shared = node.dict("settings")
        @node.schedule("check", every_s=seconds)
        async def check(run):
            print([one.name for one in node.declared], seconds.declaration["max"], mode.value)
            await seconds.set("050", wait=True)
            await shared.set("mode", "OFF")
            print(seconds.value, await mode.get())
            for write in shared.cas("seconds", 50, 0), node.client().put(b"settings/mode", b"x"):
                try:
                    await write
                except ValueError as e:
                    print(e)
            while not node.status()["settings"][0]:
                await run.sleep(0.1)
            await node.client().add(b"settings/seconds", 1000)
            print(node.status()["settings"], len(await node.client().get(b"_settings/1/0")))
            print("done")
        node.run()
        """,
        """
        ['seconds', 'mode'] 600 eco
        50 off
        settings/seconds must be a whole number from 1 to 600 s, not 0
        settings/mode must be one of eco, off, not 'x'
        [True, 'seconds'] 95
        """,
    ),
}

SETTINGS = """
at = 06:30:00
day = 2026-03-01
moment = 2026-03-01T06:30:00+01:00
limits = [{most = inf}, -inf, nan, 1.5]
word = "Grüße 🙂"
"""
