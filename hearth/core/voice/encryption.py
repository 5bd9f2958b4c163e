"""Decides whether a call is end-to-end encrypted."""

from collections.abc import Collection
from typing import Literal

from msgspec import Struct

from hearth.core.guilds.channels import Channel, ChannelType
from hearth.core.voice.ports import FramePolicy

MAX_NAMED_USERS = 10

EncryptionProblem = Literal["unsupported", "malformed", "rejected", "timeout", "plaintext"]
"""Why a client cannot take part in an encrypted call."""


class EncryptionStatus(Struct, frozen=True):
    """Voice opcode 102. `user_ids` are the participants who prevent encryption."""

    mode: str
    encrypted: bool
    reason: Literal["off", "stage", "bot", "client"] | None = None
    user_ids: tuple[str, ...] = ()

    @property
    def frames(self) -> FramePolicy:
        """The frames that the media server forwards. Both kinds mix during an upgrade."""
        if self.mode == "required":
            return "encrypted"
        return "any" if self.encrypted else "plain"


def encryption_mode(channel: Channel) -> str:
    """Return `off`, `preferred` or `required`."""
    if channel.type == ChannelType.GUILD_STAGE_VOICE:
        return "off"
    if channel.roster is not None:
        return "required"
    return channel.voice_encryption or "preferred"


def must_encrypt(channel: Channel, *, is_guest: bool) -> bool:
    """Return whether a client that can't encrypt stays out. A guest never ends encryption."""
    mode = encryption_mode(channel)
    return mode == "required" or (is_guest and mode == "preferred")


def encryption_status(
    channel: Channel, bot_ids: Collection[int], incapable_ids: Collection[int]
) -> EncryptionStatus:
    """Return the status of a call with these bots, and these users whose clients can't encrypt.

    Some bot libraries announce DAVE and then send plain frames, so any bot counts as incapable.
    """
    mode = encryption_mode(channel)
    if mode == "off":
        is_stage = channel.type == ChannelType.GUILD_STAGE_VOICE
        return EncryptionStatus(mode, False, "stage" if is_stage else "off")
    if mode == "required" or not (bot_ids or incapable_ids):
        return EncryptionStatus(mode, True)
    named = tuple(map(str, [*(bot_ids or incapable_ids)][:MAX_NAMED_USERS]))
    return EncryptionStatus(mode, False, "bot" if bot_ids else "client", named)
