"""The process that sends notifications: `python -m hearth.net.outside.sender_process PID`.

`hearth.net.outside.sender` starts it. PID is the server's process, and standard input is the socket
to it. Secrets arrive through this socket only. The process ends with the socket, and ignores
signals, so that the server can finish its requests first.
"""

import asyncio
import faulthandler
import logging
import os
import signal
import socket
import sys
from asyncio import StreamReader, StreamWriter
from contextlib import suppress

from msgspec import Struct

from hearth.core.ports.ways import Sent, Way
from hearth.core.push_faults import FAULTS
from hearth.edge import logs
from hearth.edge.clock import Clock
from hearth.edge.loop import run_loop
from hearth.edge.parent import end_with
from hearth.net.outside.addresses import Outside
from hearth.net.outside.fcm import Fcm
from hearth.net.outside.orders import BEGIN, ORDER, Answer, Batch, Begin, Order, frame, whole
from hearth.net.outside.services import Services
from hearth.net.outside.web_push import WebPush
from hearth.world.settings import Settings

logger = logging.getLogger(__name__)

NICENESS = 10
"""Chat gets about nine times as much processor time as notifications, if both need one core."""


class Place(Struct):
    """The parts of a world that sending needs."""

    settings: Settings
    clock: Clock


def _ways(begin: Begin, services: Services) -> dict[str, Way]:
    place = Place(Settings(key=begin.key, origin=begin.origin), Clock())
    web_push = WebPush(place, services, begin.contact, begin.text)
    ways: dict[str, Way] = {"web_push": web_push, "unified_push": web_push}
    if begin.account is not None:
        ways["gcm"] = Fcm(place, services, begin.account, begin.text)
    return ways


async def serve(talk: socket.socket) -> None:
    """Send notifications until the socket ends."""
    reader, writer = await asyncio.open_connection(sock=talk)
    try:
        await _obey(reader, writer)
    except (EOFError, ConnectionError):
        pass  # The server has ended.
    finally:
        writer.close()


async def _obey(reader: StreamReader, writer: StreamWriter) -> None:
    begin = BEGIN.decode(await whole(reader))
    logging.getLogger("hearth").setLevel(begin.level)
    services = Services(Outside(begin.allowed_hosts, proxy=begin.proxy), Clock())
    ways, answers = _ways(begin, services), Batch(writer.write)
    sending: set[asyncio.Task[None]] = set()

    async def send(order: Order) -> None:
        try:
            sent = await ways[order.device.way].send(order.device, order.notice)
        except Exception:
            logger.exception("way failed way=%s device=%d", order.device.way, order.device.id)
            sent = Sent(result="refused", reason=FAULTS["server_error"])
        answers.add(frame(Answer(order.number, sent)))

    try:
        while True:
            task = asyncio.create_task(send(ORDER.decode(await whole(reader))))
            sending.add(task)
            task.add_done_callback(sending.discard)
    finally:
        await services.close()


def main() -> None:
    """Run until the server ends the process."""
    for number in (signal.SIGTERM, signal.SIGINT, signal.SIGHUP):
        signal.signal(number, signal.SIG_IGN)
    faulthandler.enable()
    # The server could die without closing the socket.
    if not end_with(int(sys.argv[1])):
        return
    with suppress(OSError):  # Some containers forbid it.
        os.nice(NICENESS)
    logs.setup("info")
    talk = socket.socket(fileno=0)
    talk.setblocking(False)
    run_loop(serve(talk))


if __name__ == "__main__":
    main()
