"""Listed guilds and live stages, as users find them on this server."""

from typing import Annotated

from msgspec import Meta, Struct

from hearth.core.guilds.invites import InviteChannelObject
from hearth.core.voice.models import StageInstanceObject

DISCOVERABLE_FEATURE = "DISCOVERABLE"


class DiscoveryQuery(Struct, kw_only=True):
    """Query parameters for list_discoverable_guilds."""

    query: Annotated[str, Meta(max_length=100)] = ""
    offset: Annotated[int, Meta(ge=0, le=100_000)] = 0
    limit: Annotated[int, Meta(ge=1, le=48)] = 24


class ListedGuildObject(Struct, gc=False, kw_only=True):
    """A guild as users see it before they join."""

    id: str
    name: str
    icon: str | None
    description: str | None
    banner: str | None
    discovery_splash: str | None
    preferred_locale: str
    approximate_member_count: int
    approximate_presence_count: int


class ListedGuildsObject(Struct, gc=False, kw_only=True):
    """A page of listed guilds, with the total number of matches."""

    guilds: list[ListedGuildObject]
    total: int
    offset: int
    limit: int


class LiveStageObject(Struct, gc=False, kw_only=True):
    """A live stage with its guild, channel and participant count."""

    instance: StageInstanceObject
    guild: ListedGuildObject
    channel: InviteChannelObject
    participant_count: int
