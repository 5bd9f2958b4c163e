"""The media server alone, controlled by lines of JSON, for perf/scenarios/voice/.

sfu_server.py PORT LOUDEST; each line {"room", "user", "offer", "frames"} gets the reply {"answer"}.
For lines with a "command", see `run_command`.
"""

from __future__ import annotations

import asyncio
import json
import sys
from collections.abc import Mapping, Sequence
from typing import Any

import msgspec
import uvloop

from hearth.core.voice.ports import MediaKind, MediaPeer, MediaPermissions
from hearth.core.voice.streams import StreamStatus, VideoReport
from hearth.sfu.sfu import Sfu
from hearth.util.memory import collect_young, tune_gc


class NullListener:
    """A listener that ignores all reports."""

    def on_speaking(self, peer: MediaPeer, flags: int) -> None: ...

    def on_streams_changed(self, peer: MediaPeer) -> None: ...

    def on_slot_mapped(
        self, peer: MediaPeer, mid: str, user_id: int | None, ssrc: int, kind: MediaKind
    ) -> None: ...

    def on_lost(self, peer: MediaPeer, reason: str) -> None: ...

    def on_plaintext(self, peer: MediaPeer) -> None: ...

    def on_crashed(self, peer: MediaPeer) -> None: ...

    def on_media(self, peer: MediaPeer, lane: str, data: bytes) -> None: ...
    def on_stream_status(self, peer: MediaPeer, streams: Sequence[StreamStatus]) -> None: ...
    def on_demand(self, peer: MediaPeer, wanted: Mapping[int, int]) -> None: ...


def run_command(sfu: Sfu, request: dict[str, Any]) -> object:
    """Set or get the upload limit, or act for a user of room 1, where user 1 has the screen."""
    if request["command"] == "limit":
        sfu.upload.bitrate = request["bitrate"]
        return {}
    if request["command"] == "uplink":
        return {"limit": sfu.uplink.limit}
    peers = sfu.peers(1)
    peer = next(peer for peer in peers if peer.user_id == request["user"])
    screen = peers[0].streams[-1]
    if request["command"] == "share":
        peer.label_streams({screen.mid: "screen"})
    elif request["command"] == "watch":
        peer.set_subscriptions(0, {screen.ssrc: 100}, {})
        peer.set_video_report(VideoReport(shows_status=True))
    return {"streams": msgspec.to_builtins(peer.stream_status)}


async def serve(port: int, loudest: int) -> None:
    sfu = Sfu(NullListener(), loudest=loudest)
    await sfu.open("127.0.0.1", port)
    await sfu.load_webrtc()
    # Load the module in advance, as a voice process does (hearth/sfu/worker.py).
    tune_gc()
    collect_young()
    reader = asyncio.StreamReader(limit=1 << 20)
    loop = asyncio.get_running_loop()
    await loop.connect_read_pipe(lambda: asyncio.StreamReaderProtocol(reader), sys.stdin)
    print(f"ready http://127.0.0.1:{port}", flush=True)
    while line := await reader.readline():
        request = json.loads(line)
        if "command" in request:
            print(json.dumps(run_command(sfu, request)), flush=True)
            continue
        permissions = MediaPermissions(
            audio_in=True, audio_out=True, video_in=True, priority=False, frames=request["frames"]
        )
        peer = sfu.join(request["room"], request["user"], permissions)
        print(json.dumps({"answer": await peer.offer(request["offer"])}), flush=True)
    sfu.close()


if __name__ == "__main__":
    uvloop.run(serve(int(sys.argv[1]), int(sys.argv[2])))
