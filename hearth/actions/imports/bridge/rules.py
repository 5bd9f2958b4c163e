"""Applies each side's sanctions, and the members' own choices, to what crosses the bridge."""

from collections.abc import Sequence
from math import inf

import msgspec
from msgspec.structs import replace

from hearth.actions.imports.bridge.history import History
from hearth.actions.imports.bridge.link import ChannelLink
from hearth.actions.messages.automod import find_profile_violation, with_hold
from hearth.core.errors import MISSING_PERMISSIONS, UNKNOWN_CHANNEL, ApiError
from hearth.core.guilds.audit_log import AuditAction
from hearth.core.guilds.bans import Ban
from hearth.core.guilds.channels import Channel, ChannelType
from hearth.core.guilds.members import Hold, Member
from hearth.core.guilds.models import Snapshot
from hearth.core.ids import MAX_ID, created_ms, first_id, raw_ms
from hearth.core.imports.authors import author_hashes
from hearth.core.imports.bridge.models import BridgeMember
from hearth.core.imports.bridge.ports import RemoteAccess
from hearth.core.imports.claims.models import ImportedAuthor
from hearth.core.operations import Principal
from hearth.core.permissions import ALL_PERMISSIONS, P, has_permission
from hearth.runtime.scopes import ChannelScope

_AUDIT_PAGE_SIZE = 100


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
        if channel.locked:  # `require_unsanctioned` decides which locks count.
            self._permissions |= P.MANAGE_THREADS


def _newest_rule_id(link: ChannelLink, written_ms: int) -> int:
    """Return the ID of the newest ban or AutoMod rule that can apply to a text.

    The bridge's backlog is subject to all of them. The import also brings history, which isn't.
    """
    return first_id(written_ms + 1) if link.is_one_way else MAX_ID


async def open_scope(
    link: ChannelLink, channel_id: int, author_id: int, written_ms: int
) -> InboundScope:
    """Return the scope in which an imported author, or their claimant, has written a text."""
    runtime, guild_id = link.runtime, link.guild_id
    claims = await runtime.metadata.get_claims(guild_id, [author_id])
    user_id = claims[0].user_id if claims else author_id
    await runtime.load_users([user_id])
    await link.load_channel(channel_id)
    aggregate, caller = (
        await runtime.load_aggregate(guild_id),
        Principal(kind="user", user_id=user_id),
    )
    scope = InboundScope(runtime, aggregate, caller, {"channel_id": channel_id})
    scope.authorize()
    rules, newest_id = scope.snapshot.automod_rules, _newest_rule_id(link, written_ms)
    if any(id > newest_id for id in rules):
        rules = {id: rule for id, rule in rules.items() if id <= newest_id}
        scope.snapshot = replace(scope.snapshot, automod_rules=rules)
    return scope


async def require_unsanctioned(
    link: ChannelLink, scope: InboundScope, author_id: int, written_ms: int
) -> None:
    """Raise if an imported author or their claimant may not write in the scope's channel.

    A lock, timeout or mute spares the text that was written before it began, unless it begins
    while the author's backlog arrives. Then it is a response to that backlog.
    """
    runtime, metadata, guild_id = link.runtime, link.runtime.metadata, link.guild_id
    user_id = scope.caller.user_id
    assert scope.member is not None
    member, timeout_ms = scope.member, scope.member.communication_disabled_until_ms
    if user_id not in scope.snapshot.members:
        member = with_hold(member, await find_profile_violation(scope, member))
        for departure in await metadata.list_departures(guild_id, [user_id]):
            timeout_ms = departure.timeout_until_ms
    if member.holds & Hold.AUTOMOD or await _is_banned(link, user_id, [author_id], written_ms):
        raise ApiError(MISSING_PERMISSIONS)
    history, channel, now_ms = History(link, written_ms), scope.channel, runtime.wall_ms()
    member = replace(member, communication_disabled_until_ms=None)
    is_locked = channel.locked and "locked" in await list_local_changes(link, channel.id)
    is_muted = await _is_muted(link, scope.snapshot, channel, member, author_id)
    ends_at_ms = {
        ("timeout", guild_id): timeout_ms or 0,
        ("lock", channel.id): inf if is_locked else 0,
        ("thread mute" if channel.is_thread else "mute", link.id): inf if is_muted else 0,
    }
    for restriction, end_ms in ends_at_ms.items():
        if link.status.backlogs.is_stopped((*restriction, author_id), written_ms, end_ms, now_ms):
            raise ApiError(MISSING_PERMISSIONS)
    if (timeout_ms or 0) > now_ms and await history.was_timed_out(user_id):
        raise ApiError(MISSING_PERMISSIONS)
    if is_locked and await history.was_locked(channel.id):
        raise ApiError(MISSING_PERMISSIONS)
    if is_muted:
        snapshot = await history.rewind_permissions(scope.snapshot)
        channel = snapshot.channels.get(channel.id, channel)
        if await _is_muted(link, snapshot, channel, await history.rewind_member(member), author_id):
            raise ApiError(MISSING_PERMISSIONS)


async def _is_banned(
    link: ChannelLink, user_id: int, alias_ids: Sequence[int] = (), written_ms: int | None = None
) -> bool:
    bans = await link.runtime.metadata.bans_for_users(link.guild_id, [user_id, *alias_ids])
    for ban in bans:
        if written_ms is None or await _covers(link, ban, written_ms):
            return True
    return await link.runtime.sanctions.is_suspended(user_id)


async def _covers(link: ChannelLink, ban: Ban, written_ms: int) -> bool:
    """Return whether a ban applies to a text, or would have deleted it had it arrived in time."""
    if ban.id <= _newest_rule_id(link, written_ms):
        return True
    entries = await link.runtime.metadata.audit_entries(
        link.guild_id,
        _AUDIT_PAGE_SIZE,
        after=first_id(written_ms),
        action_type=AuditAction.MEMBER_BAN_ADD,
        target_id=ban.user_id,
    )
    for entry in entries:
        seconds = msgspec.json.decode(entry.options or b"{}").get("delete_message_seconds", 0)
        if created_ms(entry.id) - int(seconds) * 1000 < written_ms:
            return True
    return False


async def list_local_changes(link: ChannelLink, thread_id: int) -> set[str]:
    """Return the fields of a thread that somebody has set in Hearth. Discord decides the others."""
    entries = await link.runtime.metadata.audit_entries(
        link.guild_id, _AUDIT_PAGE_SIZE, action_type=AuditAction.THREAD_UPDATE, target_id=thread_id
    )
    if len(entries) == _AUDIT_PAGE_SIZE:
        return {"locked", "applied_tags"}
    changes = (change for each in entries for change in msgspec.json.decode(each.changes or b"[]"))
    return {change["key"] for change in changes}


async def _is_muted(
    link: ChannelLink, snapshot: Snapshot, channel: Channel, member: Member, author_id: int
) -> bool:
    """Return whether Hearth denies an author the sending that the same roles allow on Discord.

    Any other difference isn't moderation: a hidden channel, or a way to post that Hearth lacks.
    """
    if channel.is_thread:  # Discord has checked who belongs to a private or a locked one.
        channel = replace(channel, type=int(ChannelType.PUBLIC_THREAD), locked=False)

    def may(permission: int, roles: Sequence[int]) -> bool:
        merged = replace(member, roles=(*member.roles, *roles), holds=0)
        return has_permission(snapshot, merged, channel, permission, link.runtime.wall_ms())

    author = next(iter(await link.runtime.metadata.get_authors(link.guild_id, [author_id])), None)
    if may(P.SEND_MESSAGES, author.roles if author else ()):
        return False
    remote = author and author.foreign_id and await link.client.get_member(author.foreign_id)
    roles = [id for id in remote.roles if id in snapshot.roles] if remote else []
    overwrites = snapshot.channels[link.id].overwrites
    own = (each for each in overwrites if each.id in (member.user_id, *member.roles))
    sends = P.SEND_MESSAGES_IN_THREADS if channel.is_thread else P.SEND_MESSAGES
    is_jailed = any(each.deny & (P.SEND_MESSAGES | sends) for each in own)
    # Owners make an unconnected channel read-only so that it mirrors Discord, not to stop that.
    is_read_only = not link.is_one_way and may(P.VIEW_CHANNEL, roles)
    if may(P.SEND_MESSAGES, roles) or not (is_jailed or is_read_only):
        return False
    access = await link.fetch_access()
    unmirrored = {each.id for each in access.channel.permission_overwrites or ()}
    unmirrored -= {each.id for each in overwrites}
    unmirrored |= {role.id for role in access.guild.roles if role.permissions & P.ADMINISTRATOR}
    roles = [id for id in roles if id not in unmirrored]
    needs = P.VIEW_CHANNEL | sends
    return link.client.get_permissions(access, 0, roles) & needs == needs


async def find_author(link: ChannelLink, remote_id: int) -> ImportedAuthor | None:
    """Return the imported author of a Discord account, even an erased one."""
    metadata = link.runtime.metadata
    origin = await metadata.get_import_origin(link.guild_id)
    assert origin is not None
    mark, _ = author_hashes(link.runtime.settings.key, origin, remote_id)
    return next(iter(await metadata.get_authors_by_hash(link.guild_id, [mark])), None)


async def remember_member(link: ChannelLink, member: BridgeMember, *, is_ban: bool) -> bool:
    """Store what Discord forgets when a member leaves. Return whether a claimant has changed."""
    metadata, author = link.runtime.metadata, await find_author(link, member.id)
    if author is None:
        return False
    member, seen = replace(member, id=author.id), await metadata.get_bridge_member(author.id)
    if is_ban and seen:
        member = replace(seen, is_banned=member.is_banned)
    if member == seen:
        return False
    await link.runtime.write([member])
    return bool(await metadata.get_claims(link.guild_id, [author.id]))


async def remote_permissions(
    link: ChannelLink, access: RemoteAccess, user_id: int, *, is_webhook: bool = False
) -> int:
    """Return what a user may do in the Discord channel, because webhooks bypass its rules.

    Each proven Discord account must be allowed. Without one, the user's imported roles count.
    """
    if await _is_banned(link, user_id):  # A ban in Hearth also stops the text that still waits.
        return 0
    metadata, snapshot, bits = link.runtime.metadata, await link.load_snapshot(), ALL_PERMISSIONS
    claims = [
        *await metadata.list_user_claims(user_id),
        *await metadata.list_user_claim_requests(user_id),
    ]
    authors = await metadata.get_authors(link.guild_id, [c.author_id for c in claims if c.proof])
    roles = [*snapshot.members[user_id].roles] if user_id in snapshot.members else []
    for author in authors:
        bits &= await _author_permissions(link, access, author, roles)
    if not (authors or is_webhook or user_id == snapshot.required_guild.owner_id):
        bits = link.client.get_permissions(access, 0, roles)
    return bits if bits & P.VIEW_CHANNEL else 0


async def _author_permissions(
    link: ChannelLink, access: RemoteAccess, author: ImportedAuthor, local_roles: list[int]
) -> int:
    runtime, client = link.runtime, link.client
    remote_id = author.foreign_id or author.id
    if author.foreign_id is None:  # It was erased. The local ID is the same, unless that was taken.
        origin = await runtime.metadata.get_import_origin(link.guild_id)
        if not origin or author.mark not in author_hashes(runtime.settings.key, origin, remote_id):
            return 0
    seen = await runtime.metadata.get_bridge_member(author.id) or BridgeMember(id=author.id)
    if member := await client.get_member(remote_id):
        if (member := replace(member, id=author.id)) != seen:
            await runtime.write([member])
        bits = client.get_permissions(access, remote_id, member.roles)
    elif await client.may_be_banned(access, remote_id):
        return 0
    else:  # After leaving, the former roles can only deny.
        member, bits = seen, client.get_permissions(access, 0, local_roles)
        bits &= client.get_permissions(access, remote_id, [*local_roles, *seen.roles])
    return 0 if member.timeout_until_ms > raw_ms(client.current_id()) else bits
