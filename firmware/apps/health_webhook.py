"""Posts the cluster's health to a webhook as JSON, once for each change that lasts.

    "app": {"name": "health_webhook", "url": "http://192.168.1.10/hook", "settle_s": 180}

The leader posts, and stores what it has reported, so that its successor doesn't repeat that.
Without a leader nothing can be stored, and each node that still runs posts for itself.
"""

import json

import requests

from raft import Node
from raft.interpreter import sleep_ms
from raft.requests import ClusterError

CHECKS = 6  # within settle_s
TIMEOUT_S = 10

node = Node.from_config()
url = node.settings["url"]
settle_ms = int(1000 * max(1, node.settings.get("settle_s", 180)))
shared = node.dict("webhook")


@node.task
async def report():
    unsaved = None  # problems that this node has reported, and not yet stored
    changes = {}  # a problem that has come or gone -> since when
    while True:
        await sleep_ms(settle_ms // CHECKS)
        leaders = [member["id"] for member in node.members() if member["leads"]]
        try:
            if leaders in ([], [node.id]):
                health = await node.health()
                problems = [" ".join(problem) for problem in health["problems"]]
                reported = shared.local("reported", []) if unsaved is None else unsaved
                now = node.events.uptime()
                changes = {one: changes.get(one, now) for one in set(problems) ^ set(reported)}
                if changes and now - min(changes.values()) >= settle_ms:
                    await node.in_thread(post, dict(health, cluster=node.cluster, node=node.id))
                    unsaved, changes = problems, {}
            else:
                changes = {}
            if leaders and unsaved is not None:
                await shared.set("reported", unsaved)
                unsaved = None
        except (ClusterError, OSError, ValueError) as e:  # the next check tries again
            node.events("webhook", error=repr(e))


def post(message):
    global url
    moved = []

    def note(line, _):
        if line[:9].lower() == b"location:":
            moved.append(line[9:].strip().decode())

    body, headers = json.dumps(message).encode(), {"Content-Type": "application/json"}
    reply = requests.post(url, data=body, headers=headers, timeout=TIMEOUT_S, parse_headers=note)
    reply.close()
    # `requests` follows most redirects with a GET, without the message. Only then has it headers.
    if moved and (reply.headers or reply.status_code >= 300):
        if moved[0].rstrip("/").split("//")[1:] == url.rstrip("/").split("//")[1:]:
            url = moved[0]  # the same host and path, and so no login page
        raise OSError("redirected to " + moved[0])
    if not 200 <= reply.status_code < 300:
        raise OSError("HTTP status %d" % reply.status_code)


node.run()
