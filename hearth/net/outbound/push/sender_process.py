"""The push sender process: `python -m hearth.net.outbound.push.sender_process PID`.

`sender.py` starts it. PID is the parent process, and standard input is a socket to it. Secrets
arrive only through that socket. The process exits when the socket closes, and ignores signals so
that the server can finish its requests first.
"""

import asyncio
import faulthandler
import logging
import socket
from asyncio import StreamReader, StreamWriter
from importlib import import_module

from msgspec import Struct

from hearth.core.notifications.push.errors import DELIVERY_ERRORS
from hearth.core.notifications.push.ports import DeliveryResult, PushTransport
from hearth.net.outbound.policy import OutboundPolicy
from hearth.net.outbound.push.client import PushHttpClient
from hearth.net.outbound.push.fcm import FcmTransport
from hearth.net.outbound.push.ipc import (
    CONFIG_DECODER,
    REQUEST_DECODER,
    FrameBatcher,
    PushRequest,
    PushResponse,
    PushSenderConfig,
    encode_frame,
    read_frame,
)
from hearth.net.outbound.push.web_push import WebPushTransport
from hearth.runtime.settings import RuntimeSettings
from hearth.util import logs
from hearth.util.clock import SystemClock
from hearth.util.loop import run_loop
from hearth.util.parent_process import init_child

logger = logging.getLogger(__name__)


class SenderContext(Struct):
    """The parts of a runtime that sending needs."""

    settings: RuntimeSettings
    clock: SystemClock


def _create_transports(
    config: PushSenderConfig, client: PushHttpClient
) -> dict[str, PushTransport]:
    context = SenderContext(RuntimeSettings(key=config.key, origin=config.origin), SystemClock())
    web_push = WebPushTransport(context, client, config.contact, config.text)
    transports: dict[str, PushTransport] = {"web_push": web_push, "unified_push": web_push}
    if config.account is not None:
        transports["gcm"] = FcmTransport(context, client, config.account, config.text)
    return transports


async def serve(sock: socket.socket) -> None:
    """Send notifications until the socket closes."""
    reader, writer = await asyncio.open_connection(sock=sock)
    try:
        await _handle_requests(reader, writer)
    except (EOFError, ConnectionError):
        pass  # The server has exited.
    finally:
        writer.close()


async def _handle_requests(reader: StreamReader, writer: StreamWriter) -> None:
    config = CONFIG_DECODER.decode(await read_frame(reader))
    logging.getLogger("hearth").setLevel(config.level)
    client = PushHttpClient(OutboundPolicy(config.allowed_hosts, proxy=config.proxy), SystemClock())
    transports, responses = _create_transports(config, client), FrameBatcher(writer.write)
    tasks: set[asyncio.Task[None]] = set()

    async def send(request: PushRequest) -> None:
        try:
            result = await transports[request.device.way].send(request.device, request.notice)
        except Exception:
            logger.exception(
                "push transport failed transport=%s device=%d",
                request.device.way,
                request.device.id,
            )
            result = DeliveryResult(result="refused", reason=DELIVERY_ERRORS["server_error"])
        responses.add(encode_frame(PushResponse(request.number, result)))

    try:
        while True:
            task = asyncio.create_task(send(REQUEST_DECODER.decode(await read_frame(reader))))
            tasks.add(task)
            task.add_done_callback(tasks.discard)
    finally:
        await client.close()


def main() -> None:
    """Run until the server ends the process."""
    init_child()
    faulthandler.enable()
    logs.setup("info")
    import_module("pywebpush")  # The first notification must not wait for this slow import.
    sock = socket.socket(fileno=0)
    sock.setblocking(False)
    run_loop(serve(sock))


if __name__ == "__main__":
    main()
