"""The owner's commands as the tools store them, but without their refusals and their waiting."""

from host_tools.client import jobs
from host_tools.client.reports import schedules
from host_tools.raftlib import control


def stop(client, name):
    jobs.order(client, name, None)


def pause(client, name, seconds=None):
    jobs.order(client, name, control.pause_length(seconds))


def unpause(client, name):
    jobs.order(client, name, 0)


def request_run(client, name, board=0):
    key = schedules.key_of(name)
    while not client.cas(key, value := client.get(key), schedules.requesting(value, board=board)):
        pass
