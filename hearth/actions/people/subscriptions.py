"""Member lists, members and typing that people's clients follow. The gateway stores them."""

from hearth.core.errors import USERS_ONLY, Refused
from hearth.core.limits import Rate
from hearth.core.models.subscriptions import SubscribeGuild, SubscribeGuilds, Subscription
from hearth.core.operations import operation
from hearth.world.scopes import InGuild


@operation(name="subscribe_guild", op=14, rate=Rate(120, per=60))
async def subscribe_guild(here: InGuild, body: SubscribeGuild) -> Subscription:
    """Follow parts of a guild's member lists, some members, and typing. For people only.

    Each event checks again what the session can see.
    """
    return _subscribe(here, body)


@operation(name="subscribe_guilds", op=37, rate=Rate(120, per=60))
async def subscribe_guilds(here: InGuild, body: SubscribeGuilds) -> Subscription:
    """Follow parts of several guilds, each as in opcode 14. For people only."""
    return _subscribe(here, body.subscriptions[here.guild.id])


def _subscribe(here: InGuild, wish: Subscription) -> Subscription:
    if here.who.kind != "user":
        raise Refused(USERS_ONLY)
    return wish
