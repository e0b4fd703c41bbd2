"""Records in a log's folder whose log it is, so that a wrong or damaged one is noticed."""

import json
import os

from raft.interpreter import sync, sync_folder
from raft.refusals import StoreError

FILE = "owner.json"


class Owner:
    """It is the `memory` of `Node.open`. Raises StoreError if the folder is another's.

    founders: the ids of the cluster's first members, by the node's configuration.
    """

    def __init__(self, folder: str, node_id: int, cluster: str, founders: list) -> None:
        self._folder = folder
        self._fields: dict = {"id": node_id, "cluster": cluster, "founders": founders}
        stored = self._stored() if FILE in os.listdir(folder) else dict(self._fields, identity=0)
        if (stored["id"], stored["cluster"]) != (node_id, cluster):
            raise StoreError(
                "%s is the log of node %s of the cluster %s: give each node its own folder"
                % (folder, stored["id"], stored["cluster"])
            )
        if stored["founders"] != founders:
            # New nodes that take themselves for founders could elect a second leader.
            raise StoreError(
                "%s is of a cluster that began with the nodes %s: make only those its founders, "
                "on all nodes, and add others with `raftctl add`" % (folder, stored["founders"])
            )
        self._identity = stored["identity"]

    def load(self) -> int:
        return self._identity

    def save(self, identity: int) -> None:
        path = "%s/%s" % (self._folder, FILE)
        with open(path + ".new", "wb") as file:
            file.write(json.dumps(dict(self._fields, identity=identity)).encode())
            sync(file)
        getattr(os, "replace", os.rename)(path + ".new", path)  # Windows' rename won't overwrite
        sync_folder(self._folder)

    def _stored(self) -> dict:
        try:
            with open("%s/%s" % (self._folder, FILE), "rb") as file:
                stored = json.loads(file.read())
            return {name: stored[name] for name in ("id", "cluster", "founders", "identity")}
        except (KeyError, TypeError, ValueError):
            raise StoreError("the log %s is damaged: replace its node by a new one" % self._folder)
