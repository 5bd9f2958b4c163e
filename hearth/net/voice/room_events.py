"""Events of the media server, and the messages that people in a room get about each other."""

from collections.abc import Callable, Mapping
from typing import Any

from hearth.core.ports.voice import Kind, MediaPeer, Stream
from hearth.net.voice.conversation import (
    CLIENT_DISCONNECT,
    CLIENTS_CONNECT,
    MEDIA_SINK_WANTS,
    SPEAKING,
    VIDEO,
)
from hearth.net.voice.seat import Seat, Seats


class RoomEvents:
    """Tells clients who is in their room, who speaks, and who shows what.

    It is the media server's listener. `lost` and `crashed` are called when the media of a seat
    ends, and `streaming` when somebody starts or stops to share a screen.
    """

    def __init__(
        self,
        seats: Seats,
        now: Callable[[], float],
        *,
        lost: Callable[[Seat, str], None],
        crashed: Callable[[Seat], None],
        streaming: Callable[[Seat, bool], None],
    ) -> None:
        self._seats = seats
        self._now = now
        self._lost = lost
        self._crashed = crashed
        self._streaming = streaming

    # People

    def joined(self, seat: Seat) -> None:
        """Tell the others that somebody joined."""
        for other in self._seats.others(seat):
            other.say(CLIENTS_CONNECT, {"user_ids": [str(seat.user_id)]})

    def introduce(self, seat: Seat) -> None:
        """Tell a client that can receive media who is in the room, and tell the others its SSRC."""
        others = self._seats.others(seat)
        if others:
            ids = [str(other.user_id) for other in others]
            seat.say(CLIENTS_CONNECT, {"user_ids": ids})
        for other in others:
            seat.say(SPEAKING, _speaking(other))
            other.say(SPEAKING, _speaking(seat))
            if seat.browser and any(each.kind != "audio" for each in other.peer.streams):
                seat.say(VIDEO, self._streams(seat, other))

    def left(self, seat: Seat) -> None:
        """Tell the others that somebody left."""
        for other in self._seats.others(seat):
            if "pycord" in other.user_agent.lower():
                # Pycord 2.8 stops reading its socket at opcode 13, unless that user's SSRC is 0.
                # Other libraries would keep the false SSRC in their tables.
                other.say(SPEAKING, {**_speaking(seat), "ssrc": 0, "speaking": 0})
            other.say(CLIENT_DISCONNECT, {"user_id": str(seat.user_id)})
            if other.screen and any(user_id == other.user_id for user_id, _ in seat.slots.values()):
                other.watchers_changed = True

    def spoke(self, seat: Seat, flags: int) -> None:
        """Tell the others whether somebody speaks. The flags of muted people are ignored."""
        if seat.may.audio_in or not flags:
            seat.speaking = flags
            for other in self._seats.others(seat):
                other.say(SPEAKING, _speaking(seat))

    def tell_streams(self, shower: Seat) -> None:
        """Tell the room what somebody shows, and who watches their screens."""
        shower.watchers_changed = False
        for other in (shower, *self._seats.others(shower)):
            if other.browser:
                other.say(VIDEO, self._streams(other, shower))

    def _streams(self, viewer: Seat, shower: Seat) -> dict[str, Any]:
        """Return all video of one person, with the sections of the viewer's offer that carry it."""
        shown = [each for each in shower.peer.streams if each.kind != "audio"]
        slots = {where: mid for mid, where in viewer.slots.items()}
        own = viewer is shower
        return {
            "user_id": str(shower.user_id),
            "audio_ssrc": shower.peer.ssrc,
            "video_ssrc": shown[0].ssrc if shown else 0,
            "streams": [
                {
                    "type": each.kind,
                    "ssrc": each.ssrc,
                    "active": each.active,
                    "mid": each.mid if own else slots.get((shower.user_id, each.ssrc)),
                    "layers": each.layers,
                    **({"watchers": self._watchers(shower, each)} if each.kind == "screen" else {}),
                }
                for each in shown
            ],
        }

    def _watchers(self, shower: Seat, screen: Stream) -> list[str]:
        """Return the IDs of the users who receive a screen."""
        where = (shower.user_id, screen.ssrc)
        return [
            str(other.user_id)
            for other in self._seats.others(shower)
            if where in other.slots.values()
        ]

    # Events of the media server (`MediaListener`)

    def speaking(self, peer: MediaPeer, flags: int) -> None:
        """See the port."""
        seat = self._seats.of_peer(peer)
        if seat is not None:
            seat.active_at = self._now()
            self.spoke(seat, flags)

    def streams(self, peer: MediaPeer) -> None:
        """See the port. Publishers are told too, because they need the SSRCs of their streams."""
        seat = self._seats.of_peer(peer)
        if seat is None:
            return
        self.tell_streams(seat)
        screen = any(each.kind == "screen" and each.active for each in peer.streams)
        if screen != seat.screen:
            seat.screen = screen
            self._streaming(seat, screen)

    def mapped(self, peer: MediaPeer, mid: str, user_id: int | None, ssrc: int, kind: Kind) -> None:
        """See the port."""
        seat = self._seats.of_peer(peer)
        if seat is None:
            return
        others = self._seats.in_home(seat.home_id)
        other = None if user_id is None else others.get(user_id)
        if kind == "audio":
            speaking = 0 if other is None else other.speaking
            who = None if user_id is None else str(user_id)
            screen = other is not None and ssrc != other.peer.ssrc
            seat.say(
                SPEAKING,
                {"user_id": who, "ssrc": ssrc, "speaking": speaking, "mid": mid, "screen": screen},
            )
            return
        before = seat.slots.pop(mid, None)
        if user_id is not None:
            seat.slots[mid] = (user_id, ssrc)
        for each in {before[0] if before else None, user_id} - {None}:
            shower = others.get(each or 0)
            if shower is not None:
                seat.say(VIDEO, self._streams(seat, shower))
                shower.watchers_changed = shower.watchers_changed or kind == "screen"

    def demand(self, peer: MediaPeer, wanted: Mapping[int, int]) -> None:
        """See the port."""
        seat = self._seats.of_peer(peer)
        if seat is not None:
            d: dict[str, Any] = {"any": 0, **{str(ssrc): each for ssrc, each in wanted.items()}}
            seat.say(MEDIA_SINK_WANTS, d)

    def lost(self, peer: MediaPeer, why: str) -> None:
        """See the port."""
        seat = self._seats.of_peer(peer)
        if seat is not None:
            self._lost(seat, why)

    def crashed(self, peer: MediaPeer) -> None:
        """See the port."""
        seat = self._seats.of_peer(peer)
        if seat is not None:
            self._crashed(seat)


def _speaking(seat: Seat) -> dict[str, Any]:
    return {
        "user_id": str(seat.user_id),
        "ssrc": seat.peer.ssrc,
        "speaking": seat.speaking,
        "delay": 0,
    }
