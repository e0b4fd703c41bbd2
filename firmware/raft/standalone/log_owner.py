"""Records in a log's folder whose log it is, so that a wrong or damaged one is noticed."""

import json
import os

from raft.interpreter import sync, sync_folder
from raft.refusals import StoreError
from raft.storage.damage import record_damage
from raft.storage.files import COUNT, OWNER_FILE, FileDevice
from raft.storage.folder import create_private
from raft.storage.store import Store


class Owner:
    """It is the `memory` of `Node.open`. Raises StoreError if the folder is another's.

    founders: the ids of the cluster's first members, by the node's configuration. It is empty if
    that says that the cluster exists.
    """

    def __init__(self, folder: str, node_id: int, cluster: str, founders: list) -> None:
        self._folder = folder
        self._fields: dict = {"id": node_id, "cluster": cluster, "founders": founders}
        is_known = OWNER_FILE in os.listdir(folder or "/")
        stored = self._stored() if is_known else dict(self._fields, ring=0, sectors=0)
        if (stored["id"], stored["cluster"]) != (node_id, cluster):
            raise StoreError(
                "%s is the log of node %s of the cluster %s: give each node its own folder"
                % (folder, stored["id"], stored["cluster"])
            )
        self._fields["founders"] = stored["founders"] or founders
        self.has_other_founders = founders not in ([], self._fields["founders"])
        self._identity = stored["ring"]
        self._sectors = stored["sectors"]  # 0 in log folder 1, whose files may be short

    def check_files(self, files: FileDevice) -> list:
        """Call it before the log is opened. Returns the sectors whose files were cut short.

        Those may have held entries and a vote, so the node is untrusted then. Raises StoreError.
        """
        was_whole, sectors = self._sectors > 0, files.ioctl(COUNT, 0)
        if was_whole and sectors != self._sectors:
            raise StoreError("%s is no whole log: it has lost or gained files" % self._folder)
        short = [sector for sector, _ in files.short_files()]
        # Without an owner, a log has only whole files, or in log folder 1 only short ones.
        lost = short if was_whole or not self._identity and len(short) < sectors else []
        if lost:
            record_damage(Store(files, self._fields["id"]))
        if lost or not was_whole:
            files.extend_files()
        self._sectors = sectors
        if self._identity and not was_whole:
            self.save(self._identity)
        return lost

    def require_entries(self, files: FileDevice) -> None:
        """Raises StoreError. Without any, the node may have voted among its earlier founders."""
        if not Store(files, self._fields["id"]).last:
            raise StoreError(
                "%s is empty, and began with the nodes %s: delete it to begin anew, or pass "
                "founders=[] to join their cluster" % (self._folder, self._fields["founders"])
            )

    def load(self) -> int:
        return self._identity

    def save(self, identity: int) -> None:
        path = "%s/%s" % (self._folder, OWNER_FILE)
        fields = dict(self._fields, ring=identity, sectors=self._sectors)
        data = json.dumps(fields).encode()
        create_private(path + ".new")
        with open(path + ".new", "wb") as file:
            if file.write(data) != len(data):
                raise OSError("%s can't be written: is its disk full?" % path)
            sync(file)
        getattr(os, "replace", os.rename)(path + ".new", path)  # Windows' rename won't overwrite
        sync_folder(self._folder)

    def _stored(self) -> dict:
        try:
            with open("%s/%s" % (self._folder, OWNER_FILE), "rb") as file:
                stored = json.loads(file.read())
            if "ring" not in stored:
                stored = dict(stored, ring=stored["identity"], sectors=0)
            return {name: stored[name] for name in ("id", "cluster", "founders", "ring", "sectors")}
        except (KeyError, TypeError, ValueError):
            raise StoreError("the log %s is damaged: replace its node by a new one" % self._folder)
