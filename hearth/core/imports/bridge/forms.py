"""Request and response models for the bridge."""

from typing import Annotated

from msgspec import Meta, Struct

from hearth.core.imports.forms import ReasonObject


class BridgeToggle(Struct):
    """Whether a user's messages cross the bridge."""

    enabled: bool


class BridgeChannelForm(Struct):
    """Whether a channel's messages cross the bridge."""

    enabled: bool
    drop_backlog: bool = False
    """When resuming, leave out the messages that have waited on Discord."""


class BridgeFinishForm(Struct):
    """The last notice for each Discord channel. `force` gives up after a failed attempt."""

    notice: Annotated[str, Meta(max_length=2000)] = ""
    force: bool = False


class BridgeChannelObject(Struct, kw_only=True):
    """An imported channel that can be bridged."""

    id: str
    name: str
    type: int
    state: str
    """one_way, starting, live, paused, off or finished."""
    reason: str | None
    """Why the channel is paused, or why it is retrying."""
    missing_permissions: list[str]
    queued: int
    undeleted: int
    """The number of copies that Discord has refused to delete, or that outdated data would."""
    lag_ms: int | None
    """The age of the oldest queued change, or else the delay of the last message."""
    has_backlog: bool
    """Whether resuming would deliver the messages that were written on Discord meanwhile."""
    one_sided: list[str]
    """The names of the people and roles that can read the channel on only one side."""


class BridgeObject(Struct, kw_only=True):
    """A guild's bridge, and the progress of its move."""

    state: str
    """unavailable, ready, running, stopped, finishing, finish_failed or finished."""
    problem: ReasonObject | None
    connected: bool
    """Whether Discord's gateway is connected. Otherwise, the bridge polls."""
    invite_url: str | None
    """A link that grants the bot the permissions that it needs."""
    active_members: int
    """Imported authors who wrote on either side in the last 30 days."""
    arrived_members: int
    channels: list[BridgeChannelObject]
    gaps: list[ReasonObject]
    """The messages that Finish couldn't bring to Hearth, by reason and channel."""
