"""A simulcast camera."""

import struct

from hearth.sfu import rtcp
from tests.support.sfu.peer import TestPeer
from tests.support.sfu.rig import until

LAYERS = {"q": (320, 180), "h": (640, 360), "f": (1280, 720)}


class Camera:
    """A camera whose frames have two packets in each layer, with VP8 picture numbers."""

    def __init__(self, browser: TestPeer, rids: tuple[str, ...] = ("q", "h", "f")) -> None:
        self.browser = browser
        self.rids = rids
        self.count = 0
        self.images = {rid: 1000 * (number + 1) for number, rid in enumerate(rids)}
        self.starts = {rid: 77_000 * (number + 1) for number, rid in enumerate(rids)}
        self.sent: dict[str, list[tuple[int, bytes, int]]] = {rid: [] for rid in rids}
        self.key: dict[str, bool] = dict.fromkeys(rids, True)

    def payloads(self, rid: str) -> list[bytes]:
        """Return the next frame of a layer."""
        picture = self.images[rid] = self.images[rid] + 1
        number = struct.pack(">HB", 0x8000 | picture & 0x7FFF, picture & 0xFF)
        width, height = LAYERS.get(rid, LAYERS["f"])
        key = self.key[rid]
        start = b"\x90\xc0" + number
        body = bytes([0 if key else 1, 0, 0])
        if key:
            body += b"\x9d\x01\x2a" + struct.pack("<HH", width, height)
        mark = b"%s%d" % (rid.encode(), picture)
        return [start + body + mark, b"\x80\xc0" + number + mark + b"-rest"]

    def frame(self, lose: str | None = None) -> None:
        """Send a frame in every layer. The second packet of layer `lose` is lost."""
        requested = {
            fact.ssrc for fact in self.browser.facts if isinstance(fact, rtcp.KeyframeRequest)
        }
        self.count += 1
        for rid in self.rids:
            if self.browser.layer_ssrcs[rid] in requested:
                self.key[rid] = True
                self.browser.facts = [
                    fact
                    for fact in self.browser.facts
                    if fact != rtcp.KeyframeRequest(self.browser.layer_ssrcs[rid])
                ]
            timestamp = self.starts[rid] + self.count * 3000
            for number, payload in enumerate(self.payloads(rid)):
                sequence = self.browser.show(
                    rid, payload, timestamp, marker=number == 1, send=not (number and rid == lose)
                )
                self.sent[rid].append((sequence, payload, timestamp))
            self.key[rid] = False

    async def until(self, check: object) -> None:
        """Send frames until a condition holds."""
        assert callable(check)

        def step() -> object:
            self.frame()
            return check()

        await until(step)
