"""A real Mosquitto on loopback."""

import getpass
import os
import shutil
import subprocess
import threading
import time

from host_tools.config.free_ports import free_port

HOST = "127.0.0.1"
PATIENCE_S = 30
MOSQUITTO = shutil.which("mosquitto", path=os.environ["PATH"] + ":/usr/sbin")
IS_INSTALLED = bool(MOSQUITTO and shutil.which("mosquitto_sub"))


class Broker:
    """messages: (topic, payload) of all that was published since it was last switched on.

    more: lines for its configuration, such as another listener.
    """

    def __init__(self, folder, more=""):
        self.port = free_port()
        self._file = folder / "mosquitto.conf"
        # Started by root, it would become a user that can't read the folder.
        head = f"user {getpass.getuser()}\nper_listener_settings true\n"
        self._file.write_text(f"{head}listener {self.port} {HOST}\nallow_anonymous true\n{more}")
        self._address = ["-h", HOST, "-p", str(self.port)]
        self._processes = []
        self.messages = []

    def switch_on(self):
        self._start(MOSQUITTO, "-c", self._file, stderr=subprocess.DEVNULL)
        end = time.monotonic() + PATIENCE_S
        while not self.publish("ready", "1", "--retain"):
            assert time.monotonic() < end, "Mosquitto doesn't start"
        self.messages = []
        words = [*self._address, "-t", "#", "-F", "%t\t%p"]
        text = {"encoding": "utf-8", "errors": "replace"}
        listener = self._start("mosquitto_sub", *words, stdout=subprocess.PIPE, **text)
        assert listener.stdout.readline() == "ready\t1\n"
        threading.Thread(target=self._listen, args=(listener.stdout, self.messages)).start()

    def switch_off(self):
        while self._processes:
            process = self._processes.pop()
            process.kill()
            process.wait()

    def publish(self, topic, payload, *options):
        command = ["mosquitto_pub", *self._address, "-q", "1", "-t", topic, "-m", payload, *options]
        return subprocess.run(command, capture_output=True).returncode == 0

    def _start(self, *command, **options):
        self._processes.append(subprocess.Popen(command, **options))
        return self._processes[-1]

    def _listen(self, lines, messages):
        with lines:
            for line in lines:
                messages.append(tuple(line[:-1].split("\t", 1)))
