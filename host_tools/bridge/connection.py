"""One connection to an MQTT 5 broker, for asyncio.

paho runs in a thread of its own, because Windows' default event loop has no `add_reader`.
"""

import asyncio
import socket
import ssl
from collections.abc import AsyncIterator, Callable, Iterable
from contextlib import asynccontextmanager
from dataclasses import dataclass
from typing import Any

from paho.mqtt.client import Client, MQTTMessage
from paho.mqtt.enums import CallbackAPIVersion, MQTTProtocolVersion
from paho.mqtt.packettypes import PacketTypes
from paho.mqtt.reasoncodes import ReasonCode
from paho.mqtt.subscribeoptions import SubscribeOptions

from host_tools.config.bridge_settings import Mqtt
from host_tools.config.secrets_file import Login

KEEPALIVE_S = 15  # a broker sends the will after one and a half times this
CLOSE_S = 2.0
MAX_PACKET_BYTES = 1 << 28  # of MQTT itself
HEADER_BYTES = 10  # of a PUBLISH, at most, beside its topic
# By OpenSSL's X509_V_ERR codes
REMEDIES = {
    **dict.fromkeys((9, 10), "renew it, or correct this computer's clock"),
    **dict.fromkeys((62, 64), "set host in [mqtt] to the name that the certificate has"),
}
BAD_LOGIN = ("Bad user name or password", "Not authorized")
WITH_WILL = ReasonCode(PacketTypes.DISCONNECT, "Disconnect with will message")


class BrokerError(Exception):
    """The broker can't be reached, or the connection is lost."""


class BrokerRefused(BrokerError):
    """Trying again won't help; the message says what to change."""


@dataclass(frozen=True)
class Message:
    topic: str
    payload: bytes
    retain: bool  # as its sender set it


class Connection:
    """Made by `connect`. It doesn't receive what it publishes, and doesn't reconnect."""

    def __init__(self, client: Client) -> None:
        self._client = client
        self._loop = asyncio.get_running_loop()
        self._messages = asyncio.Queue[Message | BrokerError]()
        self._replies = asyncio.Queue[ReasonCode | BrokerError]()  # to CONNECT and SUBSCRIBE
        self._closed = asyncio.Event()
        self._max_bytes = MAX_PACKET_BYTES
        client.on_socket_open = _send_at_once
        client.on_connect = lambda c, u, flags, code, limits: self._call(self._opened, code, limits)
        client.on_subscribe = lambda c, u, m, codes, p: self._call(self._replies.put_nowait, *codes)
        client.on_publish = lambda c, u, mid, code, p: self._call(self._published, code)
        client.on_message = lambda c, u, message: self._call(self._received, message)
        client.on_disconnect = lambda c, u, flags, code, p: self._call(
            self._disconnected, f" ({code})" * flags.is_disconnect_packet_from_server
        )

    def publish(self, topic: str, payload: bytes) -> None:
        """Publish a retained message; an empty one deletes what is retained.

        Raises BrokerRefused if it is too large: a broker would only close the connection.
        """
        if (size := HEADER_BYTES + len(topic.encode()) + len(payload)) > self._max_bytes:
            raise BrokerRefused(
                f"it takes packets of up to {self._max_bytes:,} bytes, and that for {topic} has "
                f"{size:,}: raise its limit (Mosquitto's max_packet_size), or remove entities"
            )
        self._client.publish(topic, payload, qos=1, retain=True)

    async def subscribe(self, topics: Iterable[str]) -> None:
        """One at a time: the reply to one follows the retained messages of those before."""
        for topic in topics:
            options = SubscribeOptions(noLocal=True, retainAsPublished=True)
            self._client.subscribe(topic, options=options)
            if (code := await self._reply()).is_failure:
                raise BrokerRefused(f"it refuses a subscription ({code}): let it allow {topic}")

    async def receive(self) -> Message:
        """Raises BrokerError."""
        if isinstance(message := await self._messages.get(), BrokerError):
            raise message
        return message

    async def open(self, mqtt: Mqtt) -> None:
        try:
            await asyncio.to_thread(self._client.connect, mqtt.host, mqtt.port, KEEPALIVE_S)
        except ssl.SSLCertVerificationError as e:
            remedy = REMEDIES.get(
                e.verify_code,
                "set ca_file in [mqtt] to the certificate of the authority that signed it",
            )
            raise BrokerRefused(
                f"its certificate isn't trusted ({e.verify_message}): {remedy}"
            ) from e
        except OSError as e:
            raise BrokerError(f"{e.strerror or e}: check host, port and tls in [mqtt]") from e
        self._client.loop_start()
        try:
            code = await self._reply()
        except BrokerError as e:
            raise BrokerError("it doesn't reply in MQTT 5: check port and tls in [mqtt]") from e
        if str(code) in BAD_LOGIN:
            raise BrokerRefused(
                "it refuses the login: set username and password in [mqtt] of secrets.toml"
            )
        if code.is_failure:
            raise BrokerError(f"it refuses an MQTT 5 connection ({code})")

    async def close(self) -> None:
        """The broker publishes the will."""
        if self._client.is_connected():
            self._client.disconnect(WITH_WILL)
            closed = asyncio.create_task(self._closed.wait())
            await asyncio.wait([closed], timeout=CLOSE_S)
            closed.cancel()
        else:
            self._client.disconnect()
        del self._client  # paho closes its last sockets only when nothing refers to it

    async def _reply(self) -> ReasonCode:
        if isinstance(reply := await self._replies.get(), BrokerError):
            raise reply
        return reply

    def _call(self, function: Callable[..., None], *args: object) -> None:
        """From paho's thread, which may outlive the loop if the broker hangs."""
        if not self._loop.is_closed():
            self._loop.call_soon_threadsafe(function, *args)

    def _received(self, message: MQTTMessage) -> None:
        payload = bytes(message.payload)
        self._messages.put_nowait(Message(message.topic, payload, bool(message.retain)))

    def _published(self, code: ReasonCode) -> None:
        if code.is_failure:
            remedy = (
                "raise its limit of size"
                if "large" in str(code)
                else "let it allow the bridge's topics"
            )
            problem = f"it refuses a message ({code}): {remedy}"
            self._messages.put_nowait(BrokerRefused(problem))

    def _opened(self, code: ReasonCode, limits: object) -> None:
        self._max_bytes = getattr(limits, "MaximumPacketSize", MAX_PACKET_BYTES)
        self._replies.put_nowait(code)

    def _disconnected(self, reason: str) -> None:
        self._closed.set()
        self._messages.put_nowait(BrokerError(f"the connection is lost{reason}"))
        self._replies.put_nowait(BrokerError(f"the connection is lost{reason}"))


@asynccontextmanager
async def connect(
    mqtt: Mqtt, login: Login | None, name: str, will: tuple[str, bytes]
) -> AsyncIterator[Connection]:
    """A connection with a clean session, so no command waits for it. Raises BrokerError."""
    client = Client(
        CallbackAPIVersion.VERSION2, f"raftctl-{name}", protocol=MQTTProtocolVersion.MQTTv5,
        reconnect_on_failure=False,
    )  # fmt: skip
    client.will_set(*will, qos=1, retain=True)
    if login:
        client.username_pw_set(login.username, login.password or None)
    if mqtt.tls:
        try:
            context = ssl.create_default_context(cafile=mqtt.ca_file)
            if mqtt.ca_file:
                # Python 3.13 asks for extensions that a CA made by Mosquitto's manual lacks.
                context.verify_flags &= ~ssl.VERIFY_X509_STRICT
            client.tls_set_context(context)
        except OSError as e:
            raise BrokerRefused(
                f"{mqtt.ca_file} is no readable certificate: set ca_file in [mqtt] to a PEM file"
            ) from e
    connection = Connection(client)
    try:
        await connection.open(mqtt)
        yield connection
    finally:
        await connection.close()


def _send_at_once(client: Client, userdata: object, own: Any) -> None:
    own.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
