"""A guild's channels in little memory, for a replica that seldom reads them.

A `Channel` has over 40 fields, and most have their default. Encoded without those, it takes about a
seventh of the memory.
"""

from array import array
from collections.abc import Iterator, Mapping
from functools import lru_cache
from itertools import accumulate, pairwise
from typing import Any

import msgspec

from hearth.core.guilds.channels import Channel
from hearth.core.ids import find_id

MAX_CACHED_CHANNELS = 256
"""For all tables together. Routing an event looks up the same channel several times."""


class _SparseChannel(Channel, frozen=True, omit_defaults=True):
    """`Channel` itself must keep its encoding, because fingerprints depend on it."""


_encode = msgspec.msgpack.Encoder().encode
_decode = msgspec.msgpack.Decoder(Channel).decode
_decode_cached = lru_cache(MAX_CACHED_CHANNELS)(_decode)


class ChannelTable(Mapping[int, Channel]):
    """Immutable, encoded channels. `ids` are the keys of `channels` in ascending order."""

    __slots__ = ("_ids", "_offsets", "_rows")

    def __init__(self, channels: Mapping[int, Channel], ids: tuple[int, ...]) -> None:
        ordered = [channels[channel_id] for channel_id in ids]
        sparse = msgspec.convert(ordered, list[_SparseChannel], from_attributes=True)
        rows = [*map(_encode, sparse)]
        self._ids = ids
        self._rows = b"".join(rows)
        self._offsets = array("I", [0, *accumulate(map(len, rows))])

    def get(self, key: int | None, default: Any = None) -> Any:
        index = find_id(self._ids, key)
        if index is None:
            return default
        return _decode_cached(self._rows[self._offsets[index] : self._offsets[index + 1]])

    def values(self) -> Any:
        """Return all channels, without displacing the cached ones."""
        return [_decode(self._rows[start:end]) for start, end in pairwise(self._offsets)]

    def items(self) -> Any:
        return dict(zip(self._ids, self.values(), strict=True)).items()

    def __getitem__(self, channel_id: int) -> Channel:
        channel = self.get(channel_id)
        if channel is None:
            raise KeyError(channel_id)
        return channel

    def __contains__(self, channel_id: object) -> bool:
        return find_id(self._ids, channel_id) is not None

    def __iter__(self) -> Iterator[int]:
        return iter(self._ids)

    def __len__(self) -> int:
        return len(self._ids)


def unpack_channels(channels: Mapping[int, Channel]) -> Mapping[int, Channel]:
    """Return the channels in a form that is fast for looking up all of them."""
    return dict(channels.items()) if isinstance(channels, ChannelTable) else channels
