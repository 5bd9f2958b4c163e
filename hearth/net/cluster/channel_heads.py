"""Channel heads: the only stored message data that a cluster worker caches.

The leader sends them with each snapshot and change, so workers need no replica of the message log.
"""

from collections.abc import Iterable

from msgspec import Struct

from hearth.core.messages.log import MessageLog


class ChannelHead(Struct, array_like=True, gc=False):
    """The newest message of a channel, and its pins."""

    channel_id: int
    last_id: int | None
    pins: list[tuple[int, int]] | None
    """The time and the message of each pin, newest first. None means that they are unchanged."""


def channel_head(log: MessageLog, channel_id: int, *, with_pins: bool = True) -> ChannelHead:
    """Return the head of a channel in the leader's log."""
    pins = log.pins_nowait(channel_id) if with_pins else None
    return ChannelHead(channel_id, log.last_id(channel_id), pins)


class ChannelHeadCache:
    """The methods of `MessageLog` that READY and events use, for the aggregates that are
    followed.
    """

    def __init__(self) -> None:
        self._last_ids: dict[int, int | None] = {}
        self._pins: dict[int, list[tuple[int, int]]] = {}

    def update_heads(self, heads: Iterable[ChannelHead]) -> None:
        """Store the heads sent by the leader."""
        for head in heads:
            self._last_ids[head.channel_id] = head.last_id
            if head.pins:
                self._pins[head.channel_id] = head.pins
            elif head.pins is not None:
                self._pins.pop(head.channel_id, None)

    def last_id(self, channel_id: int) -> int | None:
        """Return the ID of the newest message of a channel."""
        return self._last_ids.get(channel_id)

    async def pins(self, channel_id: int) -> list[tuple[int, int]]:
        """Return the time and the message of each pin, newest first."""
        return [*self._pins.get(channel_id, ())]

    def is_pinned(self, channel_id: int, id: int) -> bool:
        """Return whether a message is pinned."""
        return any(pinned_id == id for _, pinned_id in self._pins.get(channel_id, ()))

    def last_pin_ms(self, channel_id: int) -> int | None:
        """Return the time of a channel's newest pin."""
        pins = self._pins.get(channel_id)
        return pins[0][0] if pins else None
