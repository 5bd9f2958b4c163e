"""The media server alone, controlled by lines of JSON, for perf/calls.py.

sfu_server.py PORT LOUDEST; each line {"room", "user", "offer"} gets the reply {"answer"}.
"""

from __future__ import annotations

import asyncio
import json
import sys
from collections.abc import Mapping

import uvloop

from hearth.core.ports.voice import Kind, May, MediaPeer
from hearth.edge.memory import calm, settle
from hearth.sfu.sfu import Sfu


class Deaf:
    """A listener that ignores all reports."""

    def speaking(self, peer: MediaPeer, flags: int) -> None: ...

    def streams(self, peer: MediaPeer) -> None: ...

    def mapped(
        self, peer: MediaPeer, mid: str, user_id: int | None, ssrc: int, kind: Kind
    ) -> None: ...

    def lost(self, peer: MediaPeer, why: str) -> None: ...

    def crashed(self, peer: MediaPeer) -> None: ...

    def demand(self, peer: MediaPeer, wanted: Mapping[int, int]) -> None: ...


async def serve(port: int, loudest: int) -> None:
    sfu = Sfu(Deaf(), loudest=loudest)
    await sfu.open("127.0.0.1", port)
    await sfu.load()
    # Load the module in advance, as a voice process does (hearth/sfu/worker.py).
    calm()
    settle()
    reader = asyncio.StreamReader(limit=1 << 20)
    loop = asyncio.get_running_loop()
    await loop.connect_read_pipe(lambda: asyncio.StreamReaderProtocol(reader), sys.stdin)
    print(f"ready http://127.0.0.1:{port}", flush=True)
    while line := await reader.readline():
        asked = json.loads(line)
        may = May(audio_in=True, audio_out=True, video_in=True, priority=False)
        peer = sfu.join(asked["room"], asked["user"], may)
        print(json.dumps({"answer": await peer.offer(asked["offer"])}), flush=True)
    sfu.close()


if __name__ == "__main__":
    uvloop.run(serve(int(sys.argv[1]), int(sys.argv[2])))
