"""Derives the notices for affected users from a commit.

This is a commit rule, so it covers moderators, bots, AutoMod, undos and the operator alike.
Deleted messages are no commits: see `actions/messages/audit.py`.
"""

from collections.abc import Iterator
from typing import Any

import msgspec

from hearth.core.guilds.audit_log import AuditAction, AuditEntry
from hearth.core.guilds.bans import Ban
from hearth.core.guilds.channels import Channel
from hearth.core.guilds.events import GuildMemberRemove
from hearth.core.guilds.members import Member
from hearth.core.ids import created_ms
from hearth.core.moderation.events import CasesUpdate
from hearth.core.moderation.notices import ModerationNotice, actor_of
from hearth.core.moderation.reports.models import Appeal
from hearth.core.users.models import User
from hearth.runtime.change import Change, GuildCall
from hearth.runtime.runtime import Runtime

_AUTOMOD_TIMEOUT = AuditAction.AUTO_MODERATION_USER_COMMUNICATION_DISABLED

MAX_RESTORATION_COUNT = 2
"""A guild that has taken a user back in this often sends them no more notices until those expire.

Otherwise, an owner could write to somebody forever, by kicking them and undoing it.
"""


class _Drafts:
    """Builds the notices of one commit."""

    def __init__(self, runtime: Runtime, change: Change, call: GuildCall) -> None:
        self._runtime, self._change, self._call = runtime, change, call
        self._saved = {each.user_id: each for each in change.save if type(each) is Member}

    def build(self, user_id: int, kind: str, **fields: Any) -> ModerationNotice:
        fields.setdefault("actor", actor_of(self._call.caller))
        guild_id = self._call.before.required_guild.id
        return ModerationNotice(
            id=self._runtime.make_id(), user_id=user_id, guild_id=guild_id, kind=kind, **fields
        )

    def for_removals(self) -> Iterator[ModerationNotice]:
        """Yield notices for kicks, prunes and bans. Banning a stranger sends them nothing."""
        entries = self._call.audit_entries
        kicked = {e.target_id for e in entries if e.action_type == AuditAction.MEMBER_KICK}
        banned = {each.user_id for each in self._change.save if type(each) is Ban}
        for event in self._change.events:
            if type(event) is not GuildMemberRemove:
                continue
            user_id = event.member.user_id
            if user_id in banned:
                yield self.build(user_id, "ban")  # The ban itself has the reason.
            elif event.by_sso:
                yield self.build(user_id, "sso_removal")
            elif user_id in kicked:
                yield self.build(user_id, "kick", reason=self._call.shown_reason)
            elif event.kicked and any(e.action_type == AuditAction.MEMBER_PRUNE for e in entries):
                yield self.build(user_id, "prune")

    def for_member_updates(self) -> Iterator[ModerationNotice]:
        """Yield notices for timeouts, nicknames and admissions."""
        # AutoMod saves entries of its own, because they name the member as their user.
        automod = [each for each in self._change.save if type(each) is AuditEntry]
        for entry in automod:
            if entry.action_type == _AUTOMOD_TIMEOUT and entry.target_id in self._saved:
                until_ms = self._saved[entry.target_id].communication_disabled_until_ms
                yield self.build(entry.target_id, "timeout", actor="automod", until_ms=until_ms)
        for entry in self._call.audit_entries:
            member = self._saved.get(entry.target_id or 0)
            if member is not None and entry.action_type == AuditAction.MEMBER_UPDATE:
                yield from self._for_member_update(member, entry)

    def _for_member_update(self, member: Member, entry: AuditEntry) -> Iterator[ModerationNotice]:
        user_id, wall_ms, reason = member.user_id, self._runtime.wall_ms(), self._call.shown_reason
        keys = {change["key"] for change in msgspec.json.decode(entry.changes or b"[]")}
        before = self._call.before.members.get(user_id)  # An undo may bring the member back.
        if "communication_disabled_until" in keys:
            if member.is_timed_out(wall_ms):
                until_ms = member.communication_disabled_until_ms
                yield self.build(user_id, "timeout", reason=reason, until_ms=until_ms)
            elif before is not None and before.is_timed_out(wall_ms):
                yield self.build(user_id, "timeout_ended", reason=reason)
        if "nick" in keys:
            yield self.build(user_id, "nickname")
        if "in_raid_queue" in keys:
            yield self.build(user_id, "admitted")
        if "restored" in keys:
            yield self.build(user_id, "membership_restored")

    def for_threads(self) -> Iterator[ModerationNotice]:
        """Yield notices for the owners of deleted threads, unless they have left."""
        members = self._call.before.members
        deletions = {
            entry.target_id
            for entry in self._call.audit_entries
            if entry.action_type == AuditAction.THREAD_DELETE
        }
        for thread in self._change.removed if deletions else ():
            if type(thread) is not Channel or thread.id not in deletions:
                continue
            if thread.owner_id and thread.owner_id in members:
                yield self.build(
                    thread.owner_id,
                    "thread_deleted",
                    channel_id=thread.parent_id,
                    sent_at_ms=created_ms(thread.id),
                )


async def notify_affected_users(runtime: Runtime, change: Change) -> None:
    """Add a notice for each user against whom the change acts."""
    call = change.call
    if call is None or call.before.guild is None:
        return
    if not call.audit_entries and not any(type(each) is AuditEntry for each in change.save):
        return
    drafts = _Drafts(runtime, change, call)
    removals = [*drafts.for_removals()]
    others = [*drafts.for_member_updates(), *drafts.for_threads()]
    appellants = {each.user_id for each in change.store_only if type(each) is Appeal}
    for ban in [each for each in change.delete if type(each) is Ban]:
        outdated = await runtime.metadata.list_ban_notices(ban.guild_id, ban.user_id)
        change.delete = [*change.delete, *outdated]
        if outdated and ban.user_id not in appellants:  # An appeal has an outcome of its own.
            others.append(drafts.build(ban.user_id, "unban"))
    notices = await filter_notices(runtime, [*removals, *others], call.caller.user_id)
    change.store_only = [*change.store_only, *notices]
    # Removed members reload their notices when they lose the guild, which spares a prune's events.
    user_ids = {each.user_id for each in notices} & {each.user_id for each in others}
    change.events = [*change.events, *map(CasesUpdate, user_ids)]


async def filter_notices(
    runtime: Runtime, notices: list[ModerationNotice], caller_id: int
) -> list[ModerationNotice]:
    """Return those of a guild's or DM's notices that somebody needs.

    Bots need none, and nobody needs one about their own action.
    """
    needed = [each for each in notices if each.user_id != caller_id]
    user_ids = {each.user_id for each in needed}
    await runtime.load_users(user_ids)
    if needed and (guild_id := needed[0].guild_id):
        metadata = runtime.metadata
        user_ids -= await metadata.list_often_restored(guild_id, user_ids, MAX_RESTORATION_COUNT)
    person_ids = {user_id for user_id in user_ids if _is_person(runtime.cached_account(user_id))}
    return [each for each in needed if each.user_id in person_ids]


def _is_person(user: User | None) -> bool:
    return user is not None and not user.bot and not user.is_deleted
