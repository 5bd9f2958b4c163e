"""Gives members back their membership, roles and threads after an undo's commit."""

from collections import defaultdict
from collections.abc import Collection, Mapping, Sequence
from contextlib import suppress

from msgspec import Struct
from msgspec.structs import replace

from hearth.actions.guilds.member_refresh import refresh_holds
from hearth.actions.guilds.memberships import begin_memberships
from hearth.actions.messages.thread_activity import (
    MAX_MEMBERS_PER_THREAD,
    eligible_thread_members,
    new_thread_members,
)
from hearth.core.commits import Entity
from hearth.core.errors import UNAUTHORIZED, ApiError
from hearth.core.events.base import Event
from hearth.core.guilds.events import GuildMemberAdd, GuildMemberUpdate
from hearth.core.guilds.member_table import peek_member
from hearth.core.guilds.members import Member
from hearth.core.messages.files.assets import Asset
from hearth.core.operations import operation
from hearth.core.outbox import RESTORE_MEMBERS
from hearth.core.threads.events import ThreadMembersUpdate
from hearth.runtime.follow_ups import unfinished_entries
from hearth.runtime.scopes import GuildScope


class MemberRestore(Struct, gc=False, array_like=True, omit_defaults=True):
    """The roles that a user gets back. A removed user also has a `member`, threads and images."""

    user_id: int
    role_ids: tuple[int, ...]
    member: Member | None = None
    thread_ids: tuple[int, ...] = ()
    images: tuple[Asset, ...] = ()


class RestoreBatch(Struct):
    """Some members of one undo."""

    restores: list[MemberRestore]


@operation(name=RESTORE_MEMBERS, lock="call")
async def restore_members(scope: GuildScope, body: RestoreBatch) -> None:
    """Restore a batch once, so that a retry doesn't override what a moderator has done since."""
    if scope.caller.kind != "system":
        raise ApiError(UNAUTHORIZED)
    entries = await unfinished_entries(scope)
    if entries is None:
        return
    returning = await _admit_returning(scope, body.restores)
    save: list[Entity] = []
    images: list[Entity] = []
    events: list[Event] = []
    joining: list[Member] = []
    for restore in body.restores:
        before = peek_member(scope.snapshot.members, restore.user_id)
        member = restore.member if restore.user_id in returning else before
        if member is None:
            continue
        member = replace(member, roles=tuple(sorted({*member.roles, *restore.role_ids})))
        after = await refresh_holds(scope, scope.snapshot.without_deleted_roles(member))
        if after == before:
            continue
        save.append(after)
        if before is None:
            joining.append(after)
            images += restore.images
            events.append(GuildMemberAdd(after))
        else:
            events.append(GuildMemberUpdate(after))
    async with begin_memberships(scope, joining, is_undo=True) as admission:
        store_only = [*images, *admission.entries]
        await scope.commit(save=save, delete=entries, events=events, store_only=store_only)
    joined = {each.user_id: each.thread_ids for each in body.restores if each.user_id in returning}
    await rejoin_threads(scope, joined)


async def _admit_returning(scope: GuildScope, restores: Sequence[MemberRestore]) -> set[int]:
    """Return the removed users who haven't rejoined, been banned or deleted their account since."""
    runtime, members = scope.runtime, scope.snapshot.members
    user_ids = {each.user_id for each in restores if each.member and each.user_id not in members}
    if not user_ids:
        return user_ids
    bans = await runtime.metadata.bans_for_users(scope.guild.id, user_ids)
    user_ids -= {ban.user_id for ban in bans}
    user_ids -= await runtime.metadata.deleted_user_ids(user_ids)
    # Other processes need the users for the events.
    await runtime.load_users(user_ids)
    scope.publish((), save=[scope.aggregate.user(user_id) for user_id in user_ids])
    return user_ids


async def rejoin_threads(scope: GuildScope, thread_ids: Mapping[int, Collection[int]]) -> None:
    """Add users to their former threads, after the commit that has restored their memberships."""
    snapshot = scope.aggregate.snapshot
    if snapshot is None:
        return
    joined: defaultdict[int, list[int]] = defaultdict(list)
    for user_id in sorted(snapshot.members.keys() & thread_ids.keys()):
        for thread_id in thread_ids[user_id]:
            joined[thread_id].append(user_id)
    if not joined:
        return
    save: list[Entity] = []
    events: list[Event] = []
    with suppress(ApiError):  # The disk is full. Users can join or be added again.
        for thread in await scope.runtime.metadata.threads(scope.guild.id, joined, deleted=True):
            id = thread.channel.id
            user_ids = joined[id][: MAX_MEMBERS_PER_THREAD - len(thread.members)]
            save += new_thread_members(scope, id, user_ids)
            if id in snapshot.threads and (
                added := eligible_thread_members(snapshot, thread.channel, user_ids)
            ):
                events.append(ThreadMembersUpdate(id, added=tuple(added)))
        if save:
            await scope.commit(save=save, events=events)
