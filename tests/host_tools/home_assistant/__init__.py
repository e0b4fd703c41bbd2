"""The bridge with the real Home Assistant.

`make test-home-assistant` installs Home Assistant 2026.12.2 into `.tools/home-assistant/`, and runs
its core and MQTT integration, without the frontend, beside `raftctl bridge` and three virtual
boards. The entities must appear, changes must reach the boards' app, and a killed leader, a restart
and a removed entity must show. Any warning in Home Assistant's log fails the run, except two about
the computer.
"""
