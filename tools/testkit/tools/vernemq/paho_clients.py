"""Runs Paho clients with persistent sessions and default reconnect settings, and prints what happens to them.

Usage: paho_clients.py HOST PORT COUNT
"""

import sys
import threading
import time

from paho.mqtt.client import CallbackAPIVersion, Client, ConnectFlags, MQTTMessage
from paho.mqtt.reasoncodes import ReasonCode

PRINTING = threading.Lock()


def report(event: str, value: object) -> None:
    with PRINTING:
        print(event, value, flush=True)


class Device:
    def __init__(self, name: str, host: str, port: int) -> None:
        self.name = name
        self.has_subscribed = False
        self.offline_since: float | None = None
        self.client = Client(CallbackAPIVersion.VERSION2, name, clean_session=False)
        self.client.on_connect = self.connected
        self.client.on_disconnect = self.disconnected
        self.client.on_message = self.received
        self.client.connect(host, port)
        self.client.loop_start()

    def connected(self, client: Client, _data: object, flags: ConnectFlags, code: ReasonCode, _more: object) -> None:
        if code.is_failure:
            return
        if not self.has_subscribed:
            client.subscribe(self.name, qos=1)
            self.has_subscribed = True
        elif self.offline_since is not None:
            report("resumed" if flags.session_present else "lost", round(1000 * (time.monotonic() - self.offline_since)))
        self.offline_since = None

    def disconnected(self, *_arguments: object) -> None:
        self.offline_since = self.offline_since or time.monotonic()

    def received(self, _client: Client, _data: object, message: MQTTMessage) -> None:
        report("received", message.payload.decode())


devices = [Device(f"paho-{number}", sys.argv[1], int(sys.argv[2])) for number in range(int(sys.argv[3]))]
threading.Event().wait()
