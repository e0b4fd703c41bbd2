"""How commands are used: the end of each one's help."""

EXAMPLES = {
    "init": ("raftctl init", "raftctl init --desk --nodes 5", "raftctl init --starter"),
    "node": ("raftctl node --id 1", "raftctl node --id 1 --app hello.py --interpreter micropython"),
    "status": ("raftctl status", "raftctl status --check", "raftctl status --flash"),
    "view": (
        "raftctl view",
        "raftctl view --desk",
        "raftctl view --nodes 3 --slow 50",
        "raftctl view --record run.html",
    ),
    "demo": ("raftctl demo", "raftctl demo --nodes 3 --seconds 30"),
    "simulate": (
        "raftctl simulate",
        "raftctl simulate --pin 26 --set settings/enabled=true --seeds 120",
        "raftctl simulate --seed 7",
    ),
    "logs": ("raftctl logs", "raftctl logs 2 --follow"),
    "jobs": (
        "raftctl jobs pump",
        "raftctl jobs --run pump --on 2",
        "raftctl jobs --pause pump --for 2d",
    ),
    "readings": ("raftctl readings", "raftctl readings --json"),
    "settings": ("raftctl settings", "raftctl settings --json"),
    "time": ("raftctl time", "raftctl time --set"),
    "members": ("raftctl members",),
    "add": ("raftctl add 4 --wait",),
    "remove": ("raftctl remove 2",),
    "replace": ("raftctl replace 2 4",),
    "promote": ("raftctl promote 4",),
    "transfer": ("raftctl transfer 3", "raftctl transfer"),
    "recover": ("raftctl recover",),
    "put": (
        "raftctl put lamp on",
        "raftctl put settings/plan - < plan.json",
        "raftctl put door open --ttl 30",
    ),
    "get": ("raftctl get lamp", "raftctl get lamp --stale", "raftctl get settings/ --prefix"),
    "delete": ("raftctl delete lamp", "raftctl delete settings/ --prefix"),
    "cas": ("raftctl cas lamp on off", "raftctl cas lamp on --absent"),
    "keys": ("raftctl keys", "raftctl keys settings/"),
    "watch": ("raftctl watch lamp", "raftctl watch settings/ --after 0"),
    "count": ("raftctl count visits", "raftctl count stock -3"),
    "lock": ("raftctl lock pump -- ./water.sh", "raftctl lock backup --wait 0 -- ./backup.sh"),
    "export": ("raftctl export --output keys.json", "raftctl export settings/"),
    "import": ("raftctl import keys.json", "raftctl import keys.json --prune --dry-run"),
    "salvage": (
        "raftctl salvage --port /dev/ttyUSB0 --output saved.json",
        "raftctl salvage state/node-1 --output saved.json",
    ),
    "bridge": ("raftctl bridge", "raftctl bridge --cluster credentials/bridge/cluster.toml"),
    "key": ("raftctl key show", "raftctl key rotate"),
    "credential": ("raftctl credential dashboard --role read",),
    "boards": ("raftctl boards",),
    "firmware": ("raftctl firmware", "raftctl firmware esp32_generic"),
    "up": ("raftctl up", "raftctl up 4 --firmware ESP32_GENERIC-v1.26.1.bin"),
    "deploy": ("raftctl deploy", "raftctl deploy 2", "raftctl deploy --check"),
    "flash": ("raftctl flash 2", "raftctl flash --port /dev/ttyUSB0 --wipe"),
    "monitor": ("raftctl monitor", "raftctl monitor 2 --filter Error"),
    "doctor": ("raftctl doctor",),
    "selftest": ("raftctl selftest", "raftctl selftest --rounds 10 --by-hand"),
    "manual": ("raftctl manual", "raftctl manual setup", "raftctl manual pull resistor"),
    "micropython": ("raftctl micropython",),
    "repl": ("raftctl repl 2",),
    "erase": ("raftctl erase --port /dev/ttyUSB0",),
}


def epilog(command: str) -> str:
    """For click, which leaves lines behind `\\b` as they are."""
    shown = EXAMPLES.get(command, ())
    return "\n".join(
        ("\b", "Examples:" if len(shown) > 1 else "Example:", *(f"  {e}" for e in shown))
    )
