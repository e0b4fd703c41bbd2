"""The types that editors see describe the objects that an app gets on a simulated board."""

import inspect
import re
import typing
from types import ModuleType, SimpleNamespace, UnionType

import pytest

from host_tools.folders import FIRMWARE, MANUAL_FOLDER
from host_tools.testing import Project
from host_tools.toolchain.firmware import features
from raft import Node
from raft.standalone.addresses import EXAMPLES
from tests.support.project import projects

# The app notes each result under the name of the member whose type it must have.
APP = """
class Echo:
    max_bytes = 100
    def apply(self, payload, now): return bytes(payload)
    def query(self, payload): return bytes(payload)
    def is_valid(self, payload): return True
    def room_for(self, payload): return True
    def snapshot(self): return iter(())
    def reset(self): pass
    def restore(self, chunk): pass

d, n, lock = node.dict("d"), node.counter("n"), node.lock("lock")
s, relay, echo = node.setting("s", 1), node.output(26, "job"), node.machine("echo", Echo())
air = node.reading("air", measure=lambda: 1.5)

@node.schedule("job", every_s=600)
async def job(run: "Node.Run"):
    c, control = node.client(), node.job_control("job")
    watch = c.watch(b"key")
    node.results = run, {
        "Node.dict": d, "Node.counter": n, "Node.lock": lock, "Node.setting": s,
        "Node.output": relay, "Node.machine": echo, "Node.client": c, "Node.job_control": control,
        "Node.set_time": node.set_time((2030, 1, 1, 0, 0, 0)), "Node.utc": node.utc(),
        "Node.local_time": node.local_time(), "Node.local_age_s": node.local_age_s(),
        "Node.members": node.members(), "Node.status": node.status(),
        "Node.health": await node.health(),
        "Dict.set": await d.set("a", 1), "Dict.cas": await d.cas("a", 1, 2), "Dict.keys": d.keys(),
        "Dict.items": d.items(), "Dict.changes": d.changes(), "Dict.delete": await d.delete("a"),
        "Counter.add": await n.add(), "Counter.get": await n.get(),
        "Client.put": await c.put(b"key", b"1"), "Client.get": await c.get(b"key"),
        "Client.lock": await c.lock(b"other", b"me", 5), "Client.watch": watch,
        "Watch.__anext__": await watch.__anext__(), "Lock.left_ms": lock.left_ms(),
        "Machine.command": await echo.command(b"a"), "Machine.query": await echo.query(b"a"),
        "JobControl.state": await control.state(), "JobControl.history": await control.history(),
        "Output.value": relay.value(), "Node.reading": air, "Reading.report": air.report(1),
    }
"""
# These methods of the node are for the firmware's own parts.
INTERNAL = {
    "begin", "beside", "do", "known_previews", "lock_session", "open_on_read", "page_catalog",
    "page_status", "read_flash", "release_tasks",
}  # fmt: skip


def load(name: str, **names: object) -> ModuleType:
    """Run a stub as a module."""
    text = (FIRMWARE / "raft" / f"{name}.pyi").read_text("utf-8")
    module = ModuleType("stub")
    vars(module).update(names)
    exec(re.sub(r"from raft\S* import .*", "", text), vars(module))
    return module


TYPES = load("_types")
NODE = load("__init__", _types=TYPES).Node


def members(stub: type) -> set[str]:
    """The names of its methods, properties and attributes."""
    methods = {name for name in vars(stub) if signatures(stub, name)}
    return methods | inspect.get_annotations(stub).keys()


def signatures(stub: type, name: str) -> list:
    """The overloads of that method, or only the method itself."""
    method = vars(stub).get(name)
    method = getattr(method, "fget", None) or getattr(method, "__func__", method)
    key = SimpleNamespace(__module__="stub", __qualname__=f"{stub.__name__}.{name}")
    is_declared = inspect.isfunction(method) and method.__module__ == "stub"
    return typing.get_overloads(key) or [method] * is_declared


def check_method(real, overloads: list) -> None:
    actual, declared = dict(inspect.signature(real).parameters), {}
    actual.pop("began", None)  # only the firmware passes it
    for overload in overloads:
        declared |= list(inspect.signature(overload).parameters.items())[1:]
        assert inspect.iscoroutinefunction(overload) or not inspect.iscoroutinefunction(real), real
    assert list(declared) == list(actual), real
    for name, parameter in declared.items():
        assert parameter.kind == actual[name].kind, (real, name)
        if len(overloads) == 1 or parameter.default is not parameter.empty:
            assert parameter.default == actual[name].default, (real, name)


def check_object(value, stub: type) -> None:
    for name in members(stub):
        real, overloads = getattr(value, name), signatures(stub, name)
        if not overloads:
            assert fits(real, stub.__annotations__[name]), (stub, name, real)
        elif isinstance(vars(stub)[name], property):
            assert fits(real, overloads[0].__annotations__["return"]), (stub, name, real)
        else:
            check_method(real, overloads)


def fits(value, hint) -> bool:
    origin, arguments = typing.get_origin(hint) or hint, typing.get_args(hint)
    if hint is typing.Any or isinstance(hint, typing.TypeVar):
        return True
    if origin in (UnionType, typing.Union):
        return any(fits(value, one) for one in arguments)
    if hasattr(hint, "__required_keys__"):
        fields = hint.__annotations__
        return value.keys() == fields.keys() and all(fits(value[k], fields[k]) for k in fields)
    if getattr(origin, "__module__", "") == "stub":
        check_object(value, origin)
        return True
    if not isinstance(value, origin or type(None)):
        return False
    if origin is tuple:
        return len(value) == len(arguments) and all(map(fits, value, arguments))
    if origin is dict:
        return all(fits(item, tuple[arguments]) for item in value.items())
    return origin is not list or all(fits(item, arguments[0]) for item in value)


def test_the_objects_of_an_app_have_the_declared_members_and_results(tmp_path):
    with Project(projects.make(tmp_path, APP)) as project:
        boards = [board._inner for board in project.boards.values()]
        (node,) = project.wait_for(lambda: [b.node for b in boards if hasattr(b.node, "results")])
        run, results = node.results
        # A board drops the first two after its start, and the simulation wraps the others.
        for name in "__init__", "begin", "exclusive", "leader_only", "output", "schedule":
            setattr(node, name, getattr(Node, name).__get__(node))

        check_object(node, NODE)
        check_object(run, TYPES.Run)
        for member, result in results.items():
            owner, name = member.split(".")
            hint = signatures(getattr(TYPES, owner, NODE), name)[0].__annotations__["return"]
            assert fits(result, hint), (member, result)
        methods = {name for name in vars(type(node)) if inspect.ismethod(getattr(node, name))}
        assert {name for name in methods if name[0] != "_"} - members(NODE) == INTERNAL


@pytest.mark.parametrize("name", [n for n, p in features.PARTS.items() if p.attributes or p.asking])
def test_a_part_has_the_same_members_for_editors_as_for_the_linker(name):
    hint = TYPES.Run if name == "schedule" else signatures(NODE, name)[0].__annotations__["return"]
    declared = members(typing.get_origin(hint) or hint)
    declared |= members(TYPES.Watch) if name == "client" else set()
    part = features.PARTS[name]

    assert {n for n in declared if n[0] != "_"} == {*part.attributes.split(), *part.asking.split()}


def test_every_option_of_a_library_node_has_its_type():
    hints = TYPES.Options.__annotations__

    assert hints.keys() == {*EXAMPLES, "logger"}
    assert [name for name, value in EXAMPLES.items() if not fits(value, hints[name])] == []


def test_the_node_has_all_that_the_manual_names():
    text = "".join((MANUAL_FOLDER / page).read_text("utf-8") for page in ("apps.md", "library.md"))

    assert set(re.findall(r"[` ][nN]ode\.([a-z_]+)", text)) <= members(NODE)
