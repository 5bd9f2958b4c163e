"""Turns the draft of an undo into one commit, with its events and audit entries."""

import asyncio
from collections.abc import Sequence
from contextlib import suppress

from msgspec import Struct
from msgspec.structs import replace

from hearth.actions.guilds import channels, members, roles
from hearth.actions.messages.automod import profile_catch, with_hold
from hearth.actions.messages.in_threads import MOST_MEMBERS, can_join, memberships
from hearth.actions.moderation.draft import Draft
from hearth.actions.moderation.step import Step
from hearth.actions.threads.changes import mark_message, thread_audit
from hearth.core.commits import Noun
from hearth.core.effects import Pair
from hearth.core.errors import Refused
from hearth.core.events.base import Event
from hearth.core.events.guilds import (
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
)
from hearth.core.events.threads import ThreadCreate, ThreadMembersUpdate
from hearth.core.events.voice import VoiceStateUpdate
from hearth.core.ids import MAX_ID
from hearth.core.models.audit import AuditAction as A
from hearth.core.models.bans import Ban
from hearth.core.models.channels import Channel
from hearth.core.models.members import Hold, Member
from hearth.core.models.roles import Role
from hearth.core.models.threads import Thread, ThreadFilter, ThreadMember
from hearth.core.models.undo import DeletedChannel, MembersRemoved, ModeratorAction
from hearth.core.models.webhooks import in_channel
from hearth.core.models.welcome import GATE
from hearth.core.patch import Change
from hearth.core.threads import rows_of
from hearth.world.offboarding import pardon
from hearth.world.recording import record
from hearth.world.scopes import Audit, InGuild

_OPPOSITES = ((10, 12), (13, 15), (22, 23), (30, 32))
"""Types of audit entries that take each other back: channels, overwrites, bans and roles."""

INVERSE = {**dict(_OPPOSITES), **{second: first for first, second in _OPPOSITES}}


class UndoCommit(Struct):
    """The parts of the commit. See `InGuild.commit`."""

    here: InGuild
    draft: Draft
    save: list[Noun] = []
    delete: list[Noun] = []
    hide: list[Noun] = []
    beside: list[Noun] = []
    audit: list[Audit] = []
    tell: list[Event] = []
    joined: dict[int, set[int]] = {}
    """The people who return, by the threads that they had joined."""
    pardoned: set[int] = set()
    """The users whose kick or ban is undone."""

    async def add(self, step: Step) -> None:
        """Add the open step. The undo itself is recorded as an action of the caller."""
        here, action, pairs = self.here, step.action, self.draft.stepped()
        inverse = ModeratorAction(
            id=here.world.make_id(),
            guild_id=action.guild_id,
            user_id=here.who.user_id or None,
            action_type=INVERSE.get(action.action_type, action.action_type),
            target_id=action.target_id,
            reason=here.reason,
            undoes=action.id,
        )
        self.beside += await record(here.world, inverse, pairs)
        back = {now.user_id for was, now in pairs if was is None and isinstance(now, Member)}
        for effect in action.effects:
            for thread_id, user_id in effect.threads if isinstance(effect, MembersRemoved) else ():
                if user_id in back:
                    self.joined.setdefault(thread_id, set()).add(user_id)
        if action.action_type in (A.MEMBER_KICK, A.MEMBER_BAN_ADD) and action.target_id:
            self.pardoned.add(action.target_id)
        if step.finished:
            self.beside.append(replace(action, undone=True))
        if action.action_type != A.MEMBER_PRUNE:
            self.audit += self._audits(pairs)
        elif pairs:  # One entry for all, like the prune itself.
            changes = [Change("restored_members", None, len(pairs))]
            self.audit.append(Audit(A.MEMBER_UPDATE, None, changes))
        for each in step.effects:
            if each.kind == "messages":
                author = int(each.user_id) if each.user_id else None
                kind = A.MEMBER_UPDATE if author else A.CHANNEL_UPDATE
                changes = [Change("restored_messages", None, each.count)]
                place = self.draft.channel(action.target_id or 0)
                self.audit.append(Audit(kind, action.target_id, changes, channel=place))

    async def run(self) -> None:
        """Commit all accepted steps."""
        here, draft = self.here, self.draft
        self._roles()
        await self._members()
        await self._channels()
        threads = self._threads()
        self._notice_of_queue()
        for _, guild in draft.guild.changed():
            self.save += filter(None, [guild])
            self.tell.append(GuildUpdate())
        for _, asset in draft.pictures.changed():
            # A later step may have removed the owner of the picture again.
            if asset and (
                draft.roles.get(asset.role_id or 0) or draft.members.get(asset.user_id or 0)
            ):
                (self.beside if asset.blob else self.delete).append(asset)
        pardoned = {id for id in self.pardoned if draft.bans.get(id) is None}
        more = await pardon(here.world, here.snapshot, self.save, pardoned)
        await here.commit(
            save=[*self.save, *more.save],
            delete=self.delete,
            hide=self.hide,
            beside=[*self.beside, *more.beside],
            audit=self.audit,
            tell=[*self.tell, *more.tell],
            recorded=True,
        )
        for each in threads:
            with suppress(Refused):  # The disk is full. The thread works without the flag.
                await mark_message(here, each.parent_id or 0, each.id, has_thread=True)
        with suppress(Refused):  # The disk is full. People can join or be added again.
            await self._rejoin_threads()

    async def _rejoin_threads(self) -> None:
        """Put people back into their threads, after the commit that made them members."""
        here, snapshot = self.here, self.here.home.snapshot
        if not self.joined or snapshot is None:
            return
        save: list[Noun] = []
        tell: list[Event] = []
        for thread in await here.world.directory.threads(here.guild.id, self.joined, deleted=True):
            id, room = thread.channel.id, MOST_MEMBERS - len(thread.members)
            user_ids = sorted(each for each in self.joined[id] if each in snapshot.members)[:room]
            save += memberships(here, id, user_ids)
            if id in snapshot.threads and (added := can_join(snapshot, thread.channel, user_ids)):
                tell.append(ThreadMembersUpdate(id, added=tuple(added)))
        if save:
            await here.commit(save=save, tell=tell)

    def _roles(self) -> None:
        for was, now in self.draft.roles.changed():
            if now is not None:
                self.save.append(now)
                self.tell.append(GuildRoleUpdate(now) if was else GuildRoleCreate(now))
            elif was is not None:
                self.delete.append(was)
                self.tell.append(GuildRoleDelete(was.id))

    async def _members(self) -> None:
        here = self.here
        bans, changed = [*self.draft.bans.changed()], [*self.draft.members.changed()]
        # Other processes need the users for the events.
        strangers = {now.user_id for was, now in changed if now and not was}
        strangers |= {ban.user_id for pair in bans for ban in pair if ban}
        await here.world.load_users(strangers)
        if strangers:
            here.tell((), save=[here.home.user(id) for id in strangers])
        for was, now in bans:
            if now is not None:
                self.save.append(now)
                self.tell.append(GuildBanAdd(now))
            elif was is not None:
                self.delete.append(was)
                self.tell.append(GuildBanRemove(was))
        for at, (was, drafted) in enumerate(changed, 1):
            if at % members.SLICE == 0:
                await asyncio.sleep(0)
            if drafted is not None:
                now = drafted if was else await self._with_present_holds(drafted)
                self.save.append(now)
                self.tell.append(GuildMemberUpdate(now) if was else GuildMemberAdd(now))
                state = here.snapshot.voice_states.get(now.user_id)
                if state and was and (was.mute, was.deaf) != (now.mute, now.deaf):
                    self.tell.append(VoiceStateUpdate(state, state.channel_id))
            elif was is not None:
                self.delete.append(was)
                self.tell.append(GuildMemberRemove(was))

    async def _with_present_holds(self, member: Member) -> Member:
        """Return somebody who comes back. Their name and the rules may have changed meanwhile."""
        if member.holds & Hold.RULES and GATE not in self.here.guild.features:
            member = replace(member, holds=member.holds & ~Hold.RULES)
        return with_hold(member, await profile_catch(self.here, member))

    def _notice_of_queue(self) -> None:
        """Show moderators the notice of the raid again if people return into its queue."""
        draft = self.draft
        guild = draft.guild.get(self.here.guild.id)
        back = (now for was, now in draft.members.changed() if now and not was)
        if guild and not guild.raid_detected_at_ms and any(m.holds & Hold.QUEUE for m in back):
            draft.guild.put(guild.id, replace(guild, raid_detected_at_ms=self.here.world.wall_ms()))
            draft.end_step(accept=True)

    async def _channels(self) -> None:
        """Add changed channels. The hub tells each session which ones it gains and loses."""
        here, draft = self.here, self.draft
        restored: list[int] = []
        for was, now in draft.channels.changed():
            if now is not None:
                self.save.append(now)
                if was is None:
                    restored.append(now.id)
                else:
                    self.tell.append(ChannelUpdate(now))
            elif was is not None:
                self.hide += [was, *in_channel(here.snapshot.webhooks.values(), was.id)]
        self.beside += [now for _, now in draft.deleted.changed() if now]
        self.beside = [
            each
            for each in self.beside
            if not isinstance(each, DeletedChannel) or draft.deleted.get(each.channel_id)
        ]
        if restored:
            self.delete += [DeletedChannel(channel_id=id, action_id=0) for id in restored]
            webhooks = await here.world.directory.hidden_webhooks(here.guild.id)
            self.save += [each for each in webhooks if each.channel_id in restored]
            for id in restored:
                active = ThreadFilter(parent_id=id, archived=False)
                self._load(await here.world.directory.find_threads(active, MAX_ID))

    def _threads(self) -> list[Channel]:
        """Add the restored threads, and return them. Those of a deleted channel stay hidden."""
        draft = self.draft
        back = [was for was, now in draft.deleted.changed() if was and was.is_thread and not now]
        for each in back:
            self.delete.append(DeletedChannel(channel_id=each.id, action_id=0))
            self.audit.append(_restored(thread_audit(None, each)))
            if not each.archived and draft.channels.get(each.parent_id or 0):
                self._load([draft.threads[each.id]])
                self.tell.append(ThreadCreate(each.id, newly_created=False))
        return back

    def _load(self, threads: Sequence[Thread]) -> None:
        """Put active threads into the snapshots, without members who are leaving the guild."""
        self.save += [
            row
            for row in rows_of(threads)
            if not isinstance(row, ThreadMember) or self.draft.members.get(row.user_id)
        ]

    def _audits(self, pairs: Sequence[Pair]) -> list[Audit]:
        """Return the entries that the same changes would get if they were made by hand."""
        audits: list[Audit] = []
        # The entry of a role that comes or goes stands for its members and overwrites too.
        whole_role = any(None in pair and isinstance(pair[0] or pair[1], Role) for pair in pairs)
        for pair in pairs:
            match pair:
                case (Role() | None as was, Role() | None as now) if one := was or now:
                    kind = A.ROLE_UPDATE if was and now else A.ROLE_DELETE if was else A.ROLE_CREATE
                    entry = Audit(kind, one.id, roles.shown_changes(was, now))
                    audits.append(entry if was else _restored(entry))
                case _ if whole_role:
                    pass
                case Channel() as was, Channel() as now:
                    audits += channels.update_audits(was, now)
                    audits += channels.overwrite_audits(self.here, was, now)
                case (Channel() | None as was, Channel() | None as now):
                    entry = channels.existence_audit(was, now)
                    audits.append(entry if was else _restored(entry))
                case Member() as was, Member() as now:
                    audits += self._member_audits(was, now)
                case None, Member() as now:
                    audits.append(_restored(Audit(A.MEMBER_UPDATE, now.user_id)))
                case None, Ban() as ban:
                    audits.append(Audit(A.MEMBER_BAN_ADD, ban.user_id))
                case Ban() as ban, None:
                    audits.append(Audit(A.MEMBER_BAN_REMOVE, ban.user_id))
                case _:
                    pass
        return audits

    def _member_audits(self, was: Member, now: Member) -> list[Audit]:
        audits: list[Audit] = []
        if shown := members.shown_changes(was, now):
            audits.append(Audit(A.MEMBER_UPDATE, now.user_id, shown))
        moved = [role for id in {*was.roles} ^ {*now.roles} if (role := self.draft.roles.get(id))]
        if moved:
            given = [role for role in moved if role.id in now.roles]
            audits.append(roles.role_audit(now, given, [r for r in moved if r not in given]))
        return audits


def _restored(entry: Audit) -> Audit:
    """Return an entry that says that its target has come back, and is not new."""
    return replace(entry, changes=[Change("restored", None, True), *entry.changes])
