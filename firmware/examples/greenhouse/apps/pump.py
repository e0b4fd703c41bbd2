from raft import Node

node = Node.from_config()
enabled = node.setting("enabled", False)
every_min = node.setting("every_min", 720, min=1, max=1440, unit="min")
soil = node.dict("soil")
relay = node.output(26, lock="pump", max_on_s=60)


@node.schedule("pump", every_s=lambda: 60 * every_min.value, resume=True)
async def water(run):
    if not enabled.value:
        run.skip("watering isn't enabled")
    if soil.local("state") == "wet":
        run.skip("the soil is wet")
    print("watering from second", run.done_s)
    relay.on()
    await run.sleep(40)


node.run()
