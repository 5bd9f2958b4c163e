"""Restores a claimed author's roles, overwrites and private threads to the claimant."""

from collections.abc import Iterable

from msgspec.structs import replace

from hearth.actions.guilds.channels import overwrite_audits
from hearth.actions.guilds.roles import role_audit
from hearth.actions.messages.thread_activity import (
    MAX_MEMBERS_PER_THREAD,
    eligible_thread_members,
    new_thread_members,
)
from hearth.core.commits import Entity
from hearth.core.events.base import Event
from hearth.core.guilds.channels import MAX_CHANNEL_OVERWRITES, Channel, Overwrite, OverwriteType
from hearth.core.guilds.events import ChannelUpdate, GuildMemberUpdate
from hearth.core.guilds.members import Member
from hearth.core.guilds.models import Snapshot
from hearth.core.guilds.roles import Role
from hearth.core.imports.claims.forms import AuthorActionResult
from hearth.core.imports.claims.models import AuthorClaim, FormerAccess, ImportedAuthor
from hearth.core.permissions import ALL_PERMISSIONS, P, outranks
from hearth.core.threads.events import ThreadMembersUpdate, ThreadUpdate
from hearth.runtime.scopes import GuildScope


def get_former_roles(scope: GuildScope, author: ImportedAuthor) -> list[Role]:
    """Return an author's former roles that still exist and are assignable, highest first."""
    roles = (scope.snapshot.roles.get(role_id) for role_id in {*author.roles} - {scope.guild.id})
    return sorted((r for r in roles if r and not r.managed), key=lambda role: -role.position)


async def apply_denials(scope: GuildScope, author: ImportedAuthor, user_id: int) -> None:
    """Apply an author's channel denials, direct or through former roles, to a member."""
    access, snapshot = await scope.runtime.metadata.list_former_access(author.id), scope.snapshot
    changed = with_denials(snapshot, snapshot.channels.values(), author, access, user_id)
    await _commit_overwrites(
        scope, [(snapshot.channels[channel.id], channel) for channel in changed]
    )


def with_denials(
    snapshot: Snapshot,
    channels: Iterable[Channel],
    author: ImportedAuthor,
    access: Iterable[FormerAccess],
    user_id: int,
) -> list[Channel]:
    """Return the channels changed by an author's denials. Local member allows take precedence."""
    member, access_by_channel = (
        snapshot.members.get(user_id),
        {entry.channel_id: entry for entry in access},
    )
    changed: list[Channel] = []
    for channel in channels:
        overwrite = _get_overwrite(channel, user_id)
        denied = (
            _denied_permissions(
                snapshot, author, member, channel, access_by_channel.get(channel.id)
            )
            & ~overwrite.allow
        )
        if denied & ~overwrite.deny:
            changed.append(
                _with_overwrite(channel, replace(overwrite, deny=overwrite.deny | denied))
            )
    return changed


def _denied_permissions(
    snapshot: Snapshot,
    author: ImportedAuthor,
    member: Member | None,
    channel: Channel,
    own: FormerAccess | None,
) -> int:
    """Return the author's denials in a channel that the member's roles do not already cover."""
    old = (snapshot.roles.keys() & author.roles) - {author.guild_id}
    if any(snapshot.roles[id].permissions & P.ADMINISTRATOR for id in old):
        return 0
    allow, deny = own.allow if own else 0, 0
    for overwrite in channel.overwrites:
        if member and overwrite.id in member.roles:
            allow |= overwrite.allow
        elif overwrite.id in old:
            allow, deny = allow | overwrite.allow, deny | overwrite.deny
    return (deny & ~allow | (own.deny & ~own.allow if own else 0)) & ALL_PERMISSIONS


def _get_overwrite(channel: Channel, user_id: int) -> Overwrite:
    overwrites = (overwrite for overwrite in channel.overwrites if overwrite.id == user_id)
    return next(overwrites, Overwrite(user_id, OverwriteType.MEMBER))


def _with_overwrite(channel: Channel, overwrite: Overwrite) -> Channel:
    others = tuple(other for other in channel.overwrites if other.id != overwrite.id)
    return replace(
        channel, overwrites=(*others, overwrite) if overwrite.allow or overwrite.deny else others
    )


async def _commit_overwrites(scope: GuildScope, changed: list[tuple[Channel, Channel]]) -> None:
    if changed:
        await scope.commit(
            save=[updated for _, updated in changed],
            audit=[entry for pair in changed for entry in overwrite_audits(scope, *pair)],
            events=[ChannelUpdate(updated) for _, updated in changed],
            is_restoration=True,
        )


async def restore_permissions(
    scope: GuildScope, author: ImportedAuthor, claim: AuthorClaim
) -> AuthorActionResult:
    """Grant what the calling administrator is allowed to grant, and list what was skipped."""
    member, result = scope.get_member(claim.user_id), AuthorActionResult()
    access = await scope.runtime.metadata.list_former_access(author.id)
    roles: list[Role] = []
    for role in get_former_roles(scope, author):
        if role.id not in member.roles:
            allowed = scope.member is None or outranks(scope.snapshot, scope.member, role)
            (result.given if allowed else result.skipped).append(role.name)
            roles += [role] if allowed else []
    after = replace(member, roles=tuple(sorted((*member.roles, *(role.id for role in roles)))))
    channels = _restore_overwrites(scope, author, member, after, access, result)
    # Use separate commits, so that each can be undone normally. Add denials before the roles, and
    # remove those that substituted for a role only after the member has it.
    relaxed = [
        (before, updated)
        for before, updated in channels
        if _get_overwrite(before, member.user_id).deny
        & ~_get_overwrite(updated, member.user_id).deny
    ]
    await _commit_overwrites(scope, [pair for pair in channels if pair not in relaxed])
    if roles:
        audit = [role_audit(member, roles, [])]
        await scope.commit(save=[after], audit=audit, events=[GuildMemberUpdate(after)])
    await _commit_overwrites(scope, relaxed)
    for entry in access:
        if entry.thread:
            await _rejoin_thread(scope, claim, entry.channel_id, result)
    await scope.runtime.write([replace(claim, restored=not result.skipped)])
    return result


def _restore_overwrites(
    scope: GuildScope,
    author: ImportedAuthor,
    member: Member,
    after: Member,
    access: list[FormerAccess],
    result: AuthorActionResult,
) -> list[tuple[Channel, Channel]]:
    """Return (before, after) channel pairs with former overwrites restored. Newer ones win."""
    changed: list[tuple[Channel, Channel]] = []
    by_channel = {entry.channel_id: entry for entry in access if not entry.thread}
    for channel in scope.snapshot.channels.values():
        former_access, overwrite = (
            by_channel.get(channel.id),
            _get_overwrite(channel, member.user_id),
        )
        if overwrite.allow or overwrite.deny not in (
            0,
            _denied_permissions(scope.snapshot, author, member, channel, former_access),
        ):
            continue
        if (
            former_access
            and overwrite not in channel.overwrites
            and len(channel.overwrites) >= MAX_CHANNEL_OVERWRITES
        ):
            result.skipped.append(f"#{channel.name}")
            continue
        deny = _denied_permissions(scope.snapshot, author, after, channel, former_access) | (
            former_access.deny & ALL_PERMISSIONS if former_access else 0
        )
        restored = replace(
            overwrite,
            allow=former_access.allow & ALL_PERMISSIONS if former_access else 0,
            deny=deny,
        )
        if restored != overwrite:
            changed.append((channel, _with_overwrite(channel, restored)))
            result.given += [f"#{channel.name}"] if former_access else []
    return changed


async def _rejoin_thread(
    scope: GuildScope, claim: AuthorClaim, thread_id: int, result: AuthorActionResult
) -> None:
    await scope.runtime.archived_threads.load(scope.aggregate, thread_id)
    snapshot = scope.aggregate.snapshot or scope.snapshot
    thread, user_id = snapshot.thread(thread_id), claim.user_id
    if thread is None or user_id in thread.members:
        return
    channel = thread.channel
    if channel.contact and channel.owner_id == claim.author_id:
        # A request to the moderators admits no member but its owner.
        channel = replace(channel, owner_id=user_id)
    if len(thread.members) >= MAX_MEMBERS_PER_THREAD or not eligible_thread_members(
        snapshot, channel, [user_id]
    ):
        result.skipped.append(thread.channel.name)
        return
    save: list[Entity] = [*new_thread_members(scope, thread_id, [user_id])]
    events: list[Event] = [ThreadMembersUpdate(thread_id, added=(user_id,))]
    if channel != thread.channel:
        save.append(channel)
        events.append(ThreadUpdate(thread_id))
    await scope.commit(save=save, events=events)
    result.given.append(thread.channel.name)
