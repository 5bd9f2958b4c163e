"""Applies each side's sanctions, and the members' own choices, to what crosses the bridge."""

from hearth.actions.imports.bridge.link import ChannelLink
from hearth.actions.messages.automod import find_profile_violation, with_hold
from hearth.core.errors import MISSING_PERMISSIONS, UNKNOWN_CHANNEL, ApiError
from hearth.core.guilds.members import Hold, Member
from hearth.core.imports.bridge.ports import RemoteAccess
from hearth.core.operations import Principal
from hearth.core.permissions import ALL_PERMISSIONS, P
from hearth.runtime.scopes import ChannelScope


class InboundScope(ChannelScope):
    """For an author on Discord, which has checked their permissions. They need no membership."""

    def authorize(self) -> None:
        snapshot, user_id = self.aggregate.snapshot, self.caller.user_id
        channel = snapshot and snapshot.channel(int(self.params["channel_id"]))
        if snapshot is None or channel is None:
            raise ApiError(UNKNOWN_CHANNEL)
        self.snapshot, self.channel = snapshot, channel
        roleless = Member(guild_id=self.aggregate.id, user_id=user_id, joined_at_ms=0)
        self.member = snapshot.members.get(user_id, roleless)
        self._permissions = P.VIEW_CHANNEL | P.SEND_MESSAGES | P.BYPASS_SLOWMODE


async def admit_author(link: ChannelLink, channel_id: int, author_id: int) -> InboundScope:
    """Return an imported author's scope. Raise if they or their claimant may not write here."""
    runtime, metadata, guild_id = link.runtime, link.runtime.metadata, link.guild_id
    claims = await metadata.get_claims(guild_id, [author_id])
    user_id = claims[0].user_id if claims else author_id
    await runtime.load_users([user_id])
    await link.load_channel(channel_id)
    aggregate, caller = (
        await runtime.load_aggregate(guild_id),
        Principal(kind="user", user_id=user_id),
    )
    scope = InboundScope(runtime, aggregate, caller, {"channel_id": channel_id})
    scope.authorize()
    assert scope.member is not None
    member, timeout_ms = scope.member, scope.member.communication_disabled_until_ms
    if user_id not in scope.snapshot.members:
        member = with_hold(member, await find_profile_violation(scope, member))
        for departure in await metadata.list_departures(guild_id, [user_id]) if claims else ():
            timeout_ms = departure.timeout_until_ms
    if (
        scope.channel.locked
        or member.holds & Hold.AUTOMOD
        or (timeout_ms or 0) > runtime.wall_ms()
        or await metadata.bans_for_users(guild_id, [author_id, user_id])
        or await runtime.sanctions.is_suspended(user_id)
    ):
        raise ApiError(MISSING_PERMISSIONS)
    return scope


async def remote_permissions(
    link: ChannelLink, access: RemoteAccess, user_id: int, *, is_webhook: bool = False
) -> int:
    """Return what a user may do in the Discord channel, because webhooks bypass its rules.

    Each proven Discord account must be allowed. Without one, the user's imported roles count.
    """
    metadata, snapshot, bits = link.runtime.metadata, await link.load_snapshot(), ALL_PERMISSIONS
    claims = [
        *await metadata.list_user_claims(user_id),
        *await metadata.list_user_claim_requests(user_id),
    ]
    authors = await metadata.get_authors(link.guild_id, [c.author_id for c in claims if c.proof])
    roles = [*snapshot.members[user_id].roles] if user_id in snapshot.members else []
    for author in authors:
        remote_id = author.foreign_id
        bits &= await link.client.get_permissions(access, remote_id, roles) if remote_id else 0
    if not (authors or is_webhook or user_id == snapshot.required_guild.owner_id):
        bits = await link.client.get_permissions(access, 0, roles)
    return bits if bits & P.VIEW_CHANNEL else 0
