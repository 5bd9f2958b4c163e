"""The connection between two workers: frames keep their order, whether they may wait or not."""

import asyncio
import socket

from hearth.net.workers.connection import FrameKind, RpcConnection
from tests.support.harness import wait_until


async def test_frames_that_wait_keep_their_order() -> None:
    heard: list[int] = []
    complete = asyncio.Event()

    def hear(wire: RpcConnection, kind: FrameKind, number: int, data: bytes) -> None:
        heard.append(number)
        if len(heard) == 5:
            complete.set()

    near, far = socket.socketpair()
    loop = asyncio.get_running_loop()
    _, one = await loop.create_connection(lambda: RpcConnection(hear, lambda wire: None), sock=near)
    other, _ = await loop.create_connection(
        lambda: RpcConnection(hear, lambda wire: None), sock=far
    )
    hour = 3600.0
    one.send(FrameKind.COMMIT, b"alone", 1)
    await asyncio.sleep(0)
    for number in (2, 3):
        one.send(FrameKind.COMMIT, b"can wait", number, linger_s=hour)
    await asyncio.sleep(0)
    # A frame without patience takes the others along.
    one.send(FrameKind.COMMIT, b"cannot wait", 4)
    one.send(FrameKind.COMMIT, b"leaves with it", 5, linger_s=hour)
    await complete.wait()
    assert heard == [1, 2, 3, 4, 5]
    one.send(FrameKind.COMMIT, b"waits for its time", 6, linger_s=0.001)
    await wait_until(lambda: heard[-1] == 6)
    one.abort()
    other.close()
