"""A channel with its guild's ID, as in guilds that were created on Discord before 2017."""

from hearth.core.guilds.channels import Channel
from tests.support.actions.app import GUILD, AppHarness


async def add_default_channel(app: AppHarness) -> None:
    """Add the channel to the test guild."""
    aggregate = await app.leader.load_aggregate(GUILD)
    async with aggregate.call_state.lock:
        general = Channel(id=GUILD, guild_id=GUILD, type=0, name="general")
        await app.leader.commit(aggregate, save=[general])
