"""Finds the channels that share a member list, because the same members see them."""

from collections.abc import Iterable
from functools import lru_cache
from typing import Protocol

VIEW_CHANNEL = 1 << 10

EVERYONE_LIST_ID = "everyone"
"""The list of channels without overwrites for VIEW_CHANNEL."""


class OverwriteLike(Protocol):
    """The needed part of a permission overwrite."""

    @property
    def id(self) -> int:
        """The ID of the role or member."""
        ...

    @property
    def allow(self) -> int:
        """The allowed permissions."""
        ...

    @property
    def deny(self) -> int:
        """The denied permissions."""
        ...


def visibility_key(overwrites: Iterable[OverwriteLike]) -> str:
    """Return the part of a channel's overwrites about VIEW_CHANNEL, in a comparable form."""
    return ",".join(
        sorted(
            f"allow:{overwrite.id}" if overwrite.allow & VIEW_CHANNEL else f"deny:{overwrite.id}"
            for overwrite in overwrites
            if (overwrite.allow | overwrite.deny) & VIEW_CHANNEL
        )
    )


@lru_cache(4096)
def member_list_id(viewers: str) -> str:
    """Return the ID of the list of `viewers`. Clients calculate the same ID."""
    return str(murmur3(viewers.encode())) if viewers else EVERYONE_LIST_ID


def murmur3(data: bytes) -> int:
    """Return the MurmurHash3 of `data` for x86, 32 bits, seed 0 (A. Appleby, public domain)."""
    mask = 0xFFFFFFFF
    value = 0
    for start in range(0, len(data), 4):
        block = data[start : start + 4]
        k = int.from_bytes(block, "little") * 0xCC9E2D51 & mask
        k = (k << 15 | k >> 17) * 0x1B873593 & mask
        value ^= k
        if len(block) == 4:
            value = ((value << 13 | value >> 19) & mask) * 5 + 0xE6546B64 & mask
    value ^= len(data)
    value = (value ^ value >> 16) * 0x85EBCA6B & mask
    value = (value ^ value >> 13) * 0xC2B2AE35 & mask
    return value ^ value >> 16
