"""An app with a schedule, and the parts of cluster.toml that show it in Home Assistant."""

APP = """
settings = node.dict("settings")

@node.schedule("pump #1", at=lambda: settings.local("start"))
async def water(run):
    pass

node.run()
"""
BUTTON = '[[entity]]\ntype = "button"\njob = "pump #1"\n'
CLOCK = '[clock]\ntimezone = "UTC"\n'
START = '[[entity]]\ntype = "text"\nkey = "settings/start"\nname = "Start"\n'
