"""Turns an undo draft into a commit with its events and audit entries."""

from collections.abc import Sequence
from contextlib import suppress

from msgspec import Struct
from msgspec.structs import replace

from hearth.actions.guilds import channels, members, roles
from hearth.actions.guilds.member_refresh import MemberBatch, refresh_holds
from hearth.actions.guilds.memberships import begin_memberships
from hearth.actions.moderation.retention.rules import rule_audit
from hearth.actions.moderation.undo.draft import UndoDraft
from hearth.actions.moderation.undo.restore_members import (
    MemberRestore,
    RestoreBatch,
    rejoin_threads,
)
from hearth.actions.moderation.undo.revert_moves import plan_move_back
from hearth.actions.moderation.undo.step import UndoStep
from hearth.actions.threads.update import set_thread_flag, thread_audit
from hearth.core.commits import Entity
from hearth.core.community.scheduled_events.models import ScheduledEvent
from hearth.core.errors import ApiError
from hearth.core.events.base import Event
from hearth.core.guilds.audit_log import AuditAction
from hearth.core.guilds.bans import Ban
from hearth.core.guilds.channels import Channel
from hearth.core.guilds.events import (
    ChannelUpdate,
    GuildBanAdd,
    GuildBanRemove,
    GuildMemberAdd,
    GuildMemberRemove,
    GuildMemberUpdate,
    GuildRoleCreate,
    GuildRoleDelete,
    GuildRoleUpdate,
    GuildUpdate,
    InviteDelete,
)
from hearth.core.guilds.members import Hold, Member
from hearth.core.guilds.roles import Role
from hearth.core.ids import MAX_ID
from hearth.core.messages.files.assets import Asset
from hearth.core.moderation.automod.models import AutomodRule, Trigger
from hearth.core.moderation.retention.models import RetentionRule
from hearth.core.moderation.undo.effects import EntityChange
from hearth.core.moderation.undo.models import DeletedChannel, MembersRemoved, ModeratorAction
from hearth.core.outbox import REFRESH_MEMBERS, RESTORE_MEMBERS
from hearth.core.patch import FieldChange
from hearth.core.threads.events import ThreadCreate
from hearth.core.threads.models import Thread, ThreadFilter, ThreadMember
from hearth.core.threads.snapshots import thread_rows
from hearth.core.voice.events import VoiceStateUpdate
from hearth.core.webhooks.models import webhooks_in_channel
from hearth.runtime.follow_ups import BATCH_SIZE, batch_steps, follow_up_in_batches
from hearth.runtime.moderation.offboarding import pardon
from hearth.runtime.moderation.retention import postpone_expiry
from hearth.runtime.moderation.undo import record_action
from hearth.runtime.outbox import Step
from hearth.runtime.scopes import AuditDraft, GuildScope
from hearth.util.batches import paced

_INVERSE_PAIRS = ((10, 12), (13, 15), (22, 23), (30, 32))
"""Audit actions that reverse each other: channels, overwrites, bans and roles."""

INVERSE_ACTIONS = {**dict(_INVERSE_PAIRS), **{second: first for first, second in _INVERSE_PAIRS}}


class UndoCommit(Struct):
    """Accumulates the arguments for `GuildScope.commit`."""

    scope: GuildScope
    draft: UndoDraft
    save: list[Entity] = []
    delete: list[Entity] = []
    hide: list[Entity] = []
    beside: list[Entity] = []
    audit: list[AuditDraft] = []
    events: list[Event] = []
    joined: dict[int, set[int]] = {}
    """The threads that each restored member had joined."""
    deferred: dict[int, MemberRestore] = {}
    """The members who don't fit into the commit, and follow in batches."""
    rechecked: list[int] = []
    """The members whose new roles may exempt them from AutoMod, or no longer."""
    pardoned: set[int] = set()
    """The users whose kick or ban is undone."""
    move_steps: list[Step] = []

    async def add(self, step: UndoStep) -> None:
        """Add the current step, and record the undo itself as an action by the caller."""
        scope, action, pairs = self.scope, step.action, await self.draft.step_changes()
        inverse = ModeratorAction(
            id=scope.runtime.make_id(),
            guild_id=action.guild_id,
            user_id=scope.caller.user_id or None,
            action_type=INVERSE_ACTIONS.get(action.action_type, action.action_type),
            target_id=action.target_id,
            reason=scope.reason,
            undoes=action.id,
            group_id=scope.action_group(),
        )
        self.beside += await record_action(scope.runtime, inverse, pairs)
        restored = {new.user_id for old, new in pairs if old is None and isinstance(new, Member)}
        for effect in action.effects:
            for thread_id, user_id in effect.threads if isinstance(effect, MembersRemoved) else ():
                if user_id in restored:
                    self.joined.setdefault(user_id, set()).add(thread_id)
        if (
            action.action_type in (AuditAction.MEMBER_KICK, AuditAction.MEMBER_BAN_ADD)
            and action.target_id
        ):
            self.pardoned.add(action.target_id)
        if step.is_complete:
            self.beside.append(replace(action, undone=True))
        if action.action_type != AuditAction.MEMBER_PRUNE:
            self.audit += self._build_audits(pairs, inverse.id)
        elif pairs:  # One entry for all, like the prune itself.
            changes = [FieldChange("restored_members", None, len(pairs))]
            self.audit.append(AuditDraft(AuditAction.MEMBER_UPDATE, None, changes))
        for move in step.moves:
            plan, steps = await plan_move_back(step, move)
            self.save += plan.save
            self.beside += plan.store_only
            self.audit += plan.audit
            self.events += plan.events
            self.move_steps[:0] = steps  # The oldest move has the final location.
        for item in step.effects:
            if item.kind == "messages":
                author = int(item.user_id) if item.user_id else None
                kind = AuditAction.MEMBER_UPDATE if author else AuditAction.CHANNEL_UPDATE
                changes = [FieldChange("restored_messages", None, item.count)]
                channel = self.draft.channel(action.target_id or 0)
                self.audit.append(AuditDraft(kind, action.target_id, changes, channel=channel))

    async def run(self, later_steps: Sequence[Step]) -> None:
        """Commit all accepted steps. Then run the batches, which end with `later_steps`."""
        scope, draft = self.scope, self.draft
        self._add_roles()
        self._add_rules()
        await self._add_members()
        await self._add_channels()
        await self._revoke_archive_invites()
        self._add_objects()
        threads = self._add_threads()
        for _, guild in draft.guild.accepted_changes():
            self.save += filter(None, [guild])
            self.events.append(GuildUpdate())
        for _, asset in draft.images.accepted_changes():
            restore = self.deferred.get(asset.user_id or 0) if asset else None
            if asset and restore and restore.member:
                restore.images += (asset,)
            # A later step may have removed the owner of the image again.
            elif asset and (
                draft.roles.get(asset.role_id or 0) or draft.members.get(asset.user_id or 0)
            ):
                (self.beside if asset.blob else self.delete).append(asset)
        unbanned = {id for id in self.pardoned if draft.bans.get(id) is None}
        extra = await pardon(scope.runtime, scope.snapshot, self.save, unbanned)
        restored = [row.channel_id for row in self.delete if isinstance(row, DeletedChannel)]
        await postpone_expiry(scope.runtime, scope.guild.id, "channel", restored)
        steps = batch_steps(
            RESTORE_MEMBERS, scope.guild.id, [*self.deferred.values()], RestoreBatch
        )
        steps += batch_steps(REFRESH_MEMBERS, scope.guild.id, self.rechecked, MemberBatch)
        members = [entity for entity in self.save if isinstance(entity, Member)]
        joining = [member for member in members if member.user_id not in scope.snapshot.members]
        async with (
            follow_up_in_batches(scope, [*steps, *self.move_steps, *later_steps]) as entries,
            begin_memberships(scope, joining, is_undo=True) as admission,
        ):
            await scope.commit(
                save=[*self.save, *extra.save],
                delete=self.delete,
                hide=self.hide,
                store_only=[*self.beside, *extra.store_only, *entries, *admission.entries],
                audit=self.audit,
                events=[*self.events, *extra.events],
                recorded=True,
                is_restoration=True,
            )
            for thread in threads:
                with suppress(ApiError):  # The disk is full. The thread works without the flag.
                    await set_thread_flag(scope, thread.parent_id or 0, thread.id, has_thread=True)
            await rejoin_threads(scope, self.joined)

    def _add_rules(self) -> None:
        """Add retention rules. A stricter one waits, as it does after an edit."""
        scope = self.scope
        rules = [
            old.with_limits(new.limits, scope.runtime.make_id(), scope.caller.user_id or None)
            for old, new in self.draft.rules.accepted_changes()
            if old and new
        ]
        if rules:
            self.beside += rules
            self.events.append(GuildUpdate())

    def _add_objects(self) -> None:
        """Add restored objects with their files, and the RSVPs of those who are still members."""
        members = self.scope.snapshot.members
        for entity, rows, event, audit in self.draft.objects.all():
            self.save.append(entity)
            self.beside += [
                row for row in rows if isinstance(row, Asset) or self._is_member(row.user_id)
            ]
            self.events += filter(None, [event])
            changes = [FieldChange("name", None, entity.name)]
            channel_id = entity.channel_id if isinstance(entity, ScheduledEvent) else None
            channel = self.draft.channel(channel_id or 0)
            self.audit.append(
                _mark_restored(AuditDraft(audit, entity.id, changes, channel=channel))
            )
            if isinstance(entity, AutomodRule) and entity.trigger_type == Trigger.MEMBER_PROFILE:
                self.rechecked = [*members]

    def _is_member(self, user_id: int) -> bool:
        """Return whether a user is a member right after this commit."""
        is_later = user_id in self.deferred and user_id not in self.scope.snapshot.members
        return self.draft.members.get(user_id) is not None and not is_later

    def _add_roles(self) -> None:
        for old, new in self.draft.roles.accepted_changes():
            if new is not None:
                self.save.append(new)
                self.events.append(GuildRoleUpdate(new) if old else GuildRoleCreate(new))
            elif old is not None:
                self.delete.append(old)
                self.events.append(GuildRoleDelete(old.id))

    async def _add_members(self) -> None:
        scope = self.scope
        bans = [*self.draft.bans.accepted_changes()]
        changed: list[tuple[Member | None, Member | None]] = []
        async for old, new in paced(self.draft.members.accepted_changes()):
            if new and not old and new.holds & Hold.QUEUE:
                self._restore_raid_notice()
            if len(changed) < BATCH_SIZE or new is None or not self._defer(old, new):
                changed.append((old, new))
        # Other processes need the users for the events.
        non_member_ids = {new.user_id for old, new in changed if new and not old}
        non_member_ids |= {ban.user_id for pair in bans for ban in pair if ban}
        await scope.runtime.load_users(non_member_ids)
        if non_member_ids:
            scope.publish((), save=[scope.aggregate.user(id) for id in non_member_ids])
        for old, new in bans:
            if new is not None:
                self.save.append(new)
                self.events.append(GuildBanAdd(new))
            elif old is not None:
                self.delete.append(old)
                self.events.append(GuildBanRemove(old))
        async for old, drafted in paced(changed):
            if drafted is not None:
                new = drafted if old else await refresh_holds(scope, drafted)
                if old and old.roles != new.roles and scope.snapshot.automod_rules:
                    self.rechecked.append(new.user_id)
                self.save.append(new)
                self.events.append(GuildMemberUpdate(new) if old else GuildMemberAdd(new))
                state = scope.snapshot.voice_states.get(new.user_id)
                if state and old and (old.mute, old.deaf) != (new.mute, new.deaf):
                    self.events.append(VoiceStateUpdate(state, state.channel_id))
            elif old is not None:
                self.delete.append(old)
                self.events.append(GuildMemberRemove(old))

    def _defer(self, old: Member | None, new: Member) -> bool:
        """Leave a member to a batch, unless the change takes something away that still counts."""
        user_id = new.user_id
        if old is None:
            thread_ids = tuple(self.joined.pop(user_id, ()))
            self.deferred[user_id] = MemberRestore(user_id, new.roles, new, thread_ids)
            return True
        lost = {*old.roles}.difference(new.roles)
        if replace(old, roles=new.roles) != new or any(map(self.draft.roles.get, lost)):
            return False
        self.deferred[user_id] = MemberRestore(user_id, tuple({*new.roles}.difference(old.roles)))
        return True

    def _restore_raid_notice(self) -> None:
        """Show the raid notice again, because a member is restored into the raid queue."""
        draft = self.draft
        guild = draft.guild.get(self.scope.guild.id)
        if guild and not guild.raid_detected_at_ms:
            draft.guild.put(
                guild.id, replace(guild, raid_detected_at_ms=self.scope.runtime.wall_ms())
            )
            draft.end_step(accept=True)

    async def _add_channels(self) -> None:
        """Add changed channels. The hub tells each session which ones it gains and loses."""
        scope, draft = self.scope, self.draft
        restored: list[int] = []
        for old, new in draft.channels.accepted_changes():
            if new is not None:
                self.save.append(new)
                if old is None:
                    restored.append(new.id)
                else:
                    self.events.append(ChannelUpdate(new))
            elif old is not None:
                self.hide += [old, *webhooks_in_channel(scope.snapshot.webhooks.values(), old.id)]
        self.beside += [new for _, new in draft.deleted.accepted_changes() if new]
        self.beside = [
            entry
            for entry in self.beside
            if not isinstance(entry, DeletedChannel) or draft.deleted.get(entry.channel_id)
        ]
        if restored:
            self.delete += [DeletedChannel(channel_id=id, action_id=0) for id in restored]
            webhooks = await scope.runtime.metadata.list_hidden_webhooks(scope.guild.id)
            self.save += [webhook for webhook in webhooks if webhook.channel_id in restored]
            for id in restored:
                active = ThreadFilter(parent_id=id, archived=False)
                self._add_active_threads(await scope.runtime.metadata.find_threads(active, MAX_ID))

    async def _revoke_archive_invites(self) -> None:
        draft = self.draft
        for old, _ in (*draft.channels.accepted_changes(), *draft.deleted.accepted_changes()):
            new = old and draft.channel(old.id)
            code = old and new and old.archive_invite != new.archive_invite and old.archive_invite
            if code and (invite := await self.scope.runtime.metadata.invite(code)):
                self.delete.append(invite)
                self.events.append(InviteDelete(invite))

    def _add_threads(self) -> list[Channel]:
        """Add the restored threads, and return them. Those of a deleted channel stay hidden."""
        draft = self.draft
        restored = [
            old
            for old, new in draft.deleted.accepted_changes()
            if old and old.is_thread and not new
        ]
        for thread in restored:
            self.delete.append(DeletedChannel(channel_id=thread.id, action_id=0))
            self.audit.append(_mark_restored(thread_audit(None, thread)))
            if not thread.archived and draft.channels.get(thread.parent_id or 0):
                self._add_active_threads([draft.threads[thread.id]])
                self.events.append(ThreadCreate(thread.id, newly_created=False))
        return restored

    def _add_active_threads(self, threads: Sequence[Thread]) -> None:
        """Put active threads into the snapshots, without members who are leaving the guild."""
        self.save += [
            row
            for row in thread_rows(threads)
            if not isinstance(row, ThreadMember) or self.draft.members.get(row.user_id)
        ]

    def _build_audits(self, pairs: Sequence[EntityChange], action_id: int) -> list[AuditDraft]:
        """Return the audit entries that the same changes would produce if made manually."""
        audits: list[AuditDraft] = []
        # The entry for a restored or deleted role also covers its members and overwrites.
        role_pairs = [pair for pair in pairs if type(pair[0] or pair[1]) is Role]
        for pair in role_pairs if any(None in pair for pair in role_pairs) else pairs:
            match pair:
                case (Role() | None as old, Role() | None as new) if entity := old or new:
                    kind = (
                        AuditAction.ROLE_UPDATE
                        if old and new
                        else AuditAction.ROLE_DELETE
                        if old
                        else AuditAction.ROLE_CREATE
                    )
                    entry = AuditDraft(kind, entity.id, roles.role_audit_changes(old, new))
                    audits.append(entry if old else _mark_restored(entry))
                case RetentionRule() as old, RetentionRule() as new:
                    channel = self.draft.channel(new.channel_id or 0)
                    audits.append(replace(rule_audit(old, new), id=action_id, channel=channel))
                case Channel() as old, Channel() as new:
                    audits += channels.update_audits(old, new)
                    audits += channels.overwrite_audits(self.scope, old, new)
                case (Channel() | None as old, Channel() | None as new):
                    entry = channels.channel_lifecycle_audit(old, new)
                    audits.append(entry if old else _mark_restored(entry))
                case Member() as old, Member() as new:
                    audits += self._member_audits(old, new)
                case None, Member() as new:
                    audits.append(
                        _mark_restored(AuditDraft(AuditAction.MEMBER_UPDATE, new.user_id))
                    )
                case None, Ban() as ban:
                    audits.append(AuditDraft(AuditAction.MEMBER_BAN_ADD, ban.user_id))
                case Ban() as ban, None:
                    audits.append(AuditDraft(AuditAction.MEMBER_BAN_REMOVE, ban.user_id))
                case _:
                    pass
        return audits

    def _member_audits(self, old: Member, new: Member) -> list[AuditDraft]:
        audits: list[AuditDraft] = []
        if diff := members.member_audit_changes(old, new):
            audits.append(AuditDraft(AuditAction.MEMBER_UPDATE, new.user_id, diff))
        moved = [role for id in {*old.roles} ^ {*new.roles} if (role := self.draft.roles.get(id))]
        if moved:
            added = [role for role in moved if role.id in new.roles]
            audits.append(roles.role_audit(new, added, [r for r in moved if r not in added]))
        return audits


def _mark_restored(entry: AuditDraft) -> AuditDraft:
    """Mark an audit entry's target as restored rather than new."""
    return replace(entry, changes=[FieldChange("restored", None, True), *entry.changes])
