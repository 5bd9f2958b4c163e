"""Subscriptions to member lists, members and typing. The gateway holds their state."""

from hearth.core.errors import USERS_ONLY, ApiError
from hearth.core.operations import operation
from hearth.core.rate_limits import Rate
from hearth.core.users.subscriptions import GuildSubscription, SubscribeGuild, SubscribeGuilds
from hearth.runtime.scopes import GuildScope


@operation(op=14, rate=Rate(120, per=60))
async def subscribe_guild(scope: GuildScope, body: SubscribeGuild) -> GuildSubscription:
    """Subscribe to member list ranges, individual members and typing. Not available to bots.

    Visibility is rechecked for each event.
    """
    return _subscribe(scope, body)


@operation(op=37, rate=Rate(120, per=60))
async def subscribe_guilds(scope: GuildScope, body: SubscribeGuilds) -> GuildSubscription:
    """Subscribe to several guilds at once, as with opcode 14. Not available to bots."""
    return _subscribe(scope, body.subscriptions[scope.guild.id])


def _subscribe(scope: GuildScope, subscription: GuildSubscription) -> GuildSubscription:
    if scope.caller.kind != "user":
        raise ApiError(USERS_ONLY)
    return subscription
