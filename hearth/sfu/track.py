"""Published sound, and the peers that receive it."""

from __future__ import annotations

from collections.abc import Sequence
from typing import TYPE_CHECKING, Protocol

from hearth.core.ports.voice import Kind, May
from hearth.sfu.numbering import Numbers, step_forward
from hearth.sfu.rtp import AUDIO_TAIL, SEQUENCES, Layout, head
from hearth.sfu.slot import Slot
from hearth.sfu.speakers import LOUD, Voice

if TYPE_CHECKING:
    from hearth.sfu.forward import Fan, FanTarget

OPUS_HZ = 48_000
VIDEO_HZ = 90_000

_REPORT_LIFETIME_S = 12.0
"""How long a listener's report of losses counts. Browsers send one every five seconds."""

_UNKNOWN_LEVEL = 40


class BotTransport(Protocol):
    """The way to a bot, which uses Discord's UDP protocol instead of WebRTC."""

    def send_audio(
        self, source: Publisher, sequence: int, timestamp: int, marker: bool, payload: bytes
    ) -> None:
        """Send one Opus packet of `source`, which is in the same room."""
        ...

    def forget(self, source: Publisher) -> None:
        """Release what is kept for a peer that left the room."""
        ...

    def tick(self, now: float) -> None:
        """Do what is due. Called about every 50 ms with monotonic seconds."""
        ...

    def close(self) -> None:
        """Release everything: the bot left the room."""
        ...


class Publisher(Protocol):
    """The peer that publishes a track."""

    may: May
    voice: Voice

    @property
    def user_id(self) -> int:
        """The user that it belongs to."""
        ...

    @property
    def ssrc(self) -> int:
        """The SSRC of its microphone in the room."""
        ...

    def bots(self) -> Sequence[BotTransport]:
        """Return the ways to all bots that may hear it."""
        ...

    def started_speaking(self, track: AudioTrack, now: float) -> None:
        """Tell the room at once that a silent track became loud."""
        ...


class AudioTrack:
    """A microphone, or the sound of a screen."""

    kind: Kind = "audio"

    def __init__(
        self, publisher: Publisher, ssrc: int, mid: str, *, of_screen: bool = False
    ) -> None:
        self.publisher = publisher
        self.of_screen = of_screen
        self.ssrc = ssrc
        self.mid = mid
        self.slots: list[Slot] = []
        self.changed = True
        """Whether the receivers must be chosen again at the next packet."""
        self.audible = True
        """Whether it is forwarded. In large rooms only the loudest are."""
        self.peak = 127
        """The loudest level since the last look, in -dBov."""
        self.active = False
        self.packets = 0
        self.octets = 0
        self.numbers = Numbers(OPUS_HZ)
        self._live: list[Slot] = []
        self._fans: list[tuple[int, Layout, Fan]] = []
        self._alone: list[tuple[Slot, Layout]] = []
        self._bots: Sequence[BotTransport] = ()

    @property
    def allowed(self) -> bool:
        """Whether the publisher may send this sound."""
        may = self.publisher.may
        return may.screen_sound if self.of_screen else may.audio_in

    def forward(
        self,
        source: int,
        sequence: int,
        timestamp: int,
        marker: bool,
        payload: bytes,
        level: int | None,
        now: float,
    ) -> None:
        """Send one packet to everyone who may hear it."""
        heard = _UNKNOWN_LEVEL if level is None else level
        if heard < self.peak:
            self.peak = heard
            if heard <= LOUD and not self.publisher.voice.speaking:
                self.publisher.started_speaking(self, now)
        sequence, timestamp = self.numbers.map(source, sequence, timestamp, now)
        if self.changed:
            if sequence != self.numbers.last:
                # Only the newest packet starts a new choice of receivers.
                return
            self._choose_receivers(sequence)
        self.packets += 1
        self.octets += len(payload)
        for offset, layout, fan in self._fans:
            tail = payload
            if layout.extension_id is not None:
                tail = bytes((layout.extension_id << 4, heard)) + payload
            number = (sequence + offset) % SEQUENCES
            fan.send(head(marker, layout.payload_type, number, timestamp), tail)
        for slot, layout in self._alone:
            tail = payload
            if layout.extension_id is not None:
                tail = bytes((layout.extension_id << 4, heard)) + payload
            number = (sequence + slot.offset) % SEQUENCES
            start = head(marker, layout.payload_type, number, timestamp)
            slot.viewer.send(start + slot.template(slot.ssrc, AUDIO_TAIL) + tail)
        for bot in self._bots:
            bot.send_audio(self.publisher, sequence, timestamp, marker, payload)

    def add(self, slot: Slot) -> None:
        """Start sending to a slot."""
        self.slots.append(slot)
        self.changed = True

    def drop(self, slot: Slot) -> None:
        """Stop sending to a slot."""
        self.slots.remove(slot)
        self.silence()

    def lost(self, now: float) -> float:
        """Return the largest share of packets that any listener loses, from 0 to 1.

        Opus repairs losses if the speaker's browser knows of them.
        """
        return max(
            (slot.loss[0] for slot in self._live if now - slot.loss[1] < _REPORT_LIFETIME_S),
            default=0,
        )

    def silence(self) -> None:
        """Send to nobody until the next packet, which starts a new choice of receivers."""
        for slot in self._live:
            if slot.stop() and self.numbers.last is not None:
                slot.last = (self.numbers.last + slot.offset) % SEQUENCES
        self._live = []
        self._fans = []
        self._alone = []
        self._bots = ()
        self.changed = True

    def _choose_receivers(self, sequence: int) -> None:
        """Decide who gets the packets from number `sequence` on."""
        before = dict.fromkeys(self._live)
        self._live = []
        self._fans, self._alone, self._bots = [], [], ()
        self.changed = False
        may = self.allowed and self.audible
        groups: dict[tuple[int, Layout], list[tuple[Slot, FanTarget]]] = {}
        for slot in self.slots if may else ():
            viewer = slot.viewer
            if not viewer.ready or not viewer.may_hear:
                continue
            target = viewer.target(slot.template(slot.ssrc, AUDIO_TAIL))
            layout = slot.layout("opus", AUDIO_TAIL, target.srtp.tag_bytes)
            if layout is None:
                continue
            if slot not in before:
                slot.offset = step_forward(slot.last, sequence)
                slot.start(self)
            self._live.append(slot)
            if viewer.batched:
                groups.setdefault((slot.offset, layout), []).append((slot, target))
            else:
                self._alone.append((slot, layout))
        for slot in before:
            if slot not in self._live and slot.stop():
                # This packet is the next one, so the slot got the one before.
                slot.last = (sequence - 1 + slot.offset) % SEQUENCES
        for (offset, layout), targets in groups.items():
            sender = targets[0][0].viewer.sender
            for fan in sender.fans([target for _, target in targets]):
                self._fans.append((offset, layout, fan))
        if may:
            self._bots = self.publisher.bots()
