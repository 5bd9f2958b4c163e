"""Member lists, members and typing that people's clients follow. The gateway stores them."""

from hearth.core.errors import USERS_ONLY, ApiError
from hearth.core.operations import operation
from hearth.core.rate_limits import Rate
from hearth.core.users.subscriptions import GuildSubscription, SubscribeGuild, SubscribeGuilds
from hearth.runtime.scopes import GuildScope


@operation(name="subscribe_guild", op=14, rate=Rate(120, per=60))
async def subscribe_guild(scope: GuildScope, body: SubscribeGuild) -> GuildSubscription:
    """Follow parts of a guild's member lists, some members, and typing. For people only.

    Each event checks again what the session can see.
    """
    return _subscribe(scope, body)


@operation(name="subscribe_guilds", op=37, rate=Rate(120, per=60))
async def subscribe_guilds(scope: GuildScope, body: SubscribeGuilds) -> GuildSubscription:
    """Follow parts of several guilds, each as in opcode 14. For people only."""
    return _subscribe(scope, body.subscriptions[scope.guild.id])


def _subscribe(scope: GuildScope, subscription: GuildSubscription) -> GuildSubscription:
    if scope.caller.kind != "user":
        raise ApiError(USERS_ONLY)
    return subscription
