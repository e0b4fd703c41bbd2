"""Who belongs to the cluster, as a program is told it."""

from raft.members import ROLES


def roster(core):
    """See `program.Node.members`."""
    members = core.members
    known = []
    for member in members.ids:
        host, port, client_port = members.place(member)
        known.append(
            {
                "id": member,
                "role": ROLES[members.role(member)],
                "priority": members.priority(member),
                "host": host,
                "port": port,
                "client_port": client_port,
                "leads": member == core.leader,
            }
        )
    return known
