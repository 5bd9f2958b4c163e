"""Voice regions: the locations of a cluster's nodes. A single machine has one region."""

from hearth.core.operations import operation
from hearth.core.voice.events import DEFAULT_REGION
from hearth.core.voice.models import VoiceRegionObject
from hearth.runtime.runtime import Runtime
from hearth.runtime.scopes import GuildScope, UserScope


@operation("GET", "/voice/regions")
async def list_voice_regions(scope: UserScope) -> list[VoiceRegionObject]:
    """Return the voice regions. Only a cluster can have more than one."""
    return _regions(scope.runtime)


@operation("GET", "/guilds/{guild_id}/regions")
async def list_guild_voice_regions(scope: GuildScope) -> list[VoiceRegionObject]:
    """Return the voice regions available to a guild's channels."""
    return _regions(scope.runtime)


def _regions(runtime: Runtime) -> list[VoiceRegionObject]:
    """Return all regions. With several, none is marked optimal: Hearth has no geolocation."""
    ids = (runtime.voice.nodes and runtime.voice.nodes.regions()) or [DEFAULT_REGION]
    return [
        VoiceRegionObject(
            id=id, name="Hearth" if id == DEFAULT_REGION else id, optimal=len(ids) == 1
        )
        for id in ids
    ]
