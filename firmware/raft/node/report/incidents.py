"""What a node tells by events that are rare. Loaded when there is one."""


def tell(node, core, are_members_new, is_out_new):
    """Another configuration, the end of its membership, or what can't be true."""
    if are_members_new:
        node.meet()
        node.compaction.haste = len([id for id in core.members.voters if id < node.id]) % 3
        node.events(
            "members", index=core.members_index, voters=_listed(core.members.voters),
            others=_listed(core.members.others),
        )  # fmt: skip
    if is_out_new and core.is_out:
        node.events("out", index=core.members_index)
        node.service.on_removed()
    if core.alarm:
        peer, claims = core.take_alarm()
        node.events("alarm", peer=peer, claims=claims, last=core.log.last)


def tell_flash(node, has_fault):
    """A sector that is left out, or that the node can be trusted again."""
    if has_fault:
        node.events("flash_fault", left_out=len(node.store.bad), of=node.store.sectors)
    if node.core.doubt == 0:
        node.events("trusted", last=node.core.log.last)


def _listed(nodes):
    return ",".join([str(node) for node in nodes])
