"""Voice regions: the places where the nodes of a cluster stand. One machine has one region."""

from hearth.core.events.voice import REGION
from hearth.core.models.voice import VoiceRegionObject
from hearth.core.operations import operation
from hearth.world.scopes import InGuild, SignedIn
from hearth.world.world import World


@operation("GET", "/voice/regions")
async def list_voice_regions(here: SignedIn) -> list[VoiceRegionObject]:
    """Return the voice regions. Only a cluster can have more than one."""
    return _regions(here.world)


@operation("GET", "/guilds/{guild_id}/regions")
async def list_guild_voice_regions(here: InGuild) -> list[VoiceRegionObject]:
    """Return the voice regions that the channels of a guild can choose."""
    return _regions(here.world)


def _regions(world: World) -> list[VoiceRegionObject]:
    """Return all regions. Of several, none is optimal: Hearth does not know where people are."""
    ids = (world.voice_nodes and world.voice_nodes.regions()) or [REGION]
    return [
        VoiceRegionObject(id=id, name="Hearth" if id == REGION else id, optimal=len(ids) == 1)
        for id in ids
    ]
