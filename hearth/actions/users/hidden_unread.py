"""Finds the unread conversations that have no badge, so that marking all as read can cover them."""

from hearth.actions.messages.consumers.unread import catch_up
from hearth.actions.users.mention_counts import load_user_state
from hearth.core.operations import operation
from hearth.core.rate_limits import Rate
from hearth.core.threads.access import can_read_channel
from hearth.core.users.settings import HiddenUnreadObject
from hearth.runtime.runtime import Runtime
from hearth.runtime.scopes import HumanScope


@operation("GET", "/users/@me/hidden-unread-states", rate=Rate(20, per=10), extension=True)
async def list_hidden_unread_states(scope: HumanScope) -> list[HiddenUnreadObject]:
    """Return the caller's unread conversations that READY gives no badge.

    These are closed DMs, archived threads, and threads that mention the caller without their
    having joined.
    """
    runtime, caller_id = scope.runtime, scope.caller.user_id
    await catch_up(runtime)
    user_state = await load_user_state(runtime, caller_id)
    read = {state.channel_id: state.last_message_id for state in user_state.read_states}
    hidden: list[HiddenUnreadObject] = []
    for aggregate_id, channel_ids in (await _find_unread(runtime, caller_id, read)).items():
        found = await _find_hidden(runtime, caller_id, aggregate_id, channel_ids)
        hidden += [
            HiddenUnreadObject(
                id=str(channel_id),
                guild_id=str(aggregate_id) if parent_id else None,
                parent_id=str(parent_id) if parent_id else None,
                last_message_id=str(last_id),
                last_read_id=str(read.get(channel_id, 0)),
            )
            for channel_id, parent_id, last_id in found
        ]
    return hidden


async def _find_unread(runtime: Runtime, user_id: int, read: dict[int, int]) -> dict[int, set[int]]:
    """Return, by guild or DM, the channels with unread mentions and the unread joined threads."""
    metadata = runtime.metadata
    guild_ids, dm_ids = await metadata.aggregate_ids(user_id)
    targets = {user_id, *guild_ids, *dm_ids}
    for guild_id in guild_ids:
        snapshot = await runtime.load_membership(guild_id, [user_id])
        if snapshot is not None and user_id in snapshot.members:
            targets.update(snapshot.members[user_id].roles)
    unread: dict[int, set[int]] = {}
    for channel_id in await metadata.mention_counts(user_id, targets):
        if aggregate_id := await runtime.aggregate_id_of(channel_id):
            unread.setdefault(aggregate_id, set()).add(channel_id)
    joined = {row.thread_id: row.guild_id for row in await metadata.thread_memberships(user_id)}
    for count in await metadata.thread_counts(joined):
        if count.last_id > read.get(count.thread_id, 0):
            unread.setdefault(joined[count.thread_id], set()).add(count.thread_id)
    return unread


async def _find_hidden(
    runtime: Runtime, user_id: int, aggregate_id: int, channel_ids: set[int]
) -> list[tuple[int, int | None, int]]:
    """Return the ID, parent and newest message of each readable channel that has no badge."""
    aggregate = await runtime.load_aggregate(aggregate_id, members=[user_id])
    snapshot = aggregate.snapshot
    if snapshot is None:
        return []
    if snapshot.guild is None:
        recipient = snapshot.recipients.get(user_id)
        if recipient is None or recipient.open:
            return []
        await runtime.log.load_heads([aggregate_id])
        last_id = aggregate.last_id(aggregate_id)
        return [(aggregate_id, None, last_id)] if last_id else []
    with_badge = {thread.channel.id for thread in snapshot.joined_threads(user_id)}
    thread_ids = [id for id in channel_ids - with_badge if id not in snapshot.channels]
    if not thread_ids:
        return []
    threads = await runtime.metadata.threads(aggregate_id, thread_ids)
    snapshot = snapshot.with_threads(threads)
    return [
        (thread.channel.id, thread.channel.parent_id, thread.count.last_id)
        for thread in threads
        if can_read_channel(snapshot, user_id, thread.channel.id)
    ]
