"""Scopes: the home and the caller of a call, and what the caller may do there."""

from collections.abc import Mapping, Sequence
from functools import partial
from typing import ClassVar

import msgspec

from hearth.core.account_errors import MFA_NEEDED
from hearth.core.audit_access import locate
from hearth.core.automod.rules import Catch
from hearth.core.commits import Noun
from hearth.core.errors import (
    BOTS_ONLY,
    MISSING_ACCESS,
    MISSING_PERMISSIONS,
    NOT_IN_DM,
    THREAD_ARCHIVED,
    UNAUTHORIZED,
    UNKNOWN_CHANNEL,
    UNKNOWN_GUILD,
    UNKNOWN_MEMBER,
    UNKNOWN_USER,
    USERS_ONLY,
    WRONG_CHANNEL_TYPE,
    Error,
    Refused,
    lacking,
)
from hearth.core.events.base import Event
from hearth.core.events.guilds import AuditLogEntryCreate
from hearth.core.limits import Rate
from hearth.core.models.attachments import Upload
from hearth.core.models.audit import AuditAction, AuditEntry
from hearth.core.models.channels import Channel
from hearth.core.models.guilds import Guild, Snapshot
from hearth.core.models.members import Member
from hearth.core.models.roles import Role
from hearth.core.models.threads import Thread
from hearth.core.operations import Principal
from hearth.core.patch import Change
from hearth.core.permissions import (
    ALL,
    GUARDED,
    P,
    has_message_access,
    is_read_only,
    read_only_reason,
    resolve,
)
from hearth.world.home import Home
from hearth.world.limits import LONG_S, count_call, refund_call
from hearth.world.offboarding import offboard
from hearth.world.recording import record_commit
from hearth.world.rollback import Rollback
from hearth.world.world import World

Params = Mapping[str, int | str]


class Audit(msgspec.Struct, frozen=True, gc=False):
    """An audit log entry of a commit. The reason comes from the request."""

    action: AuditAction
    target_id: int | None
    changes: Sequence[Change] = ()
    options: Mapping[str, str] | None = None
    channel: Channel | None = None
    """The channel or thread that the entry is about, unless the snapshot tells."""
    id: int = 0
    """The ID of the entry and of its `ModeratorAction`, if the caller must know it beforehand."""


class Scope:
    """The base of all scopes: world, home, caller and the parameters of the path."""

    __slots__ = ("caught", "home", "n", "params", "reason", "rollback", "uploads", "who", "world")

    def __init__(self, world: World, home: Home, who: Principal, params: Params) -> None:
        self.world = world
        self.home = home
        self.n = home.n
        """Number of the home's last commit when the caller was checked."""
        self.who = who
        self.params = params
        self.reason: str | None = None
        """Reason for the audit log, from the request."""
        self.uploads: Sequence[Upload] = ()
        """Files that came with the request."""
        self.caught: Sequence[Catch] = ()
        """The catches of automod in a message that is not stored yet."""
        self.rollback = Rollback()

    holds_guild: ClassVar[bool] = False
    """Whether the home is a guild or a private channel, and has a snapshot."""

    token_in_path: ClassVar[bool] = False
    """Whether a token in the path identifies the caller, who then arrives as anonymous."""

    @classmethod
    async def place(cls, world: World, who: Principal, params: Params) -> int:
        """Return the key of the home that a call belongs to; raise `Refused` if there is none."""
        raise NotImplementedError

    @classmethod
    def counted_as(cls, home: Home, who: Principal, params: Params) -> Principal:
        """Return the caller whose rate limit a call with a token in its path counts against."""
        return who

    @classmethod
    def sender(cls, who: Principal, params: Params) -> int:
        """Return the user or webhook whose limit the files of a call count against."""
        return int(params.get("webhook_id", who.user_id))

    @classmethod
    def channel_named(cls, params: Params) -> int:
        """Return the channel of a call, or 0. If it is an archived thread, the gate loads it."""
        return int(params.get("channel_id", 0))

    def admit(self) -> None:
        """Check that the caller has access, and load what the scope holds."""

    def require(self, needs: int) -> None:
        """Raise 50013 unless the caller has all permissions in `needs`."""
        if needs:
            raise Refused(MISSING_PERMISSIONS)

    def limit(self, bucket: str, rate: Rate) -> None:
        """Count this call against a second rate limit, beside the operation's own.

        A refused call does not count against a long limit, such as that on name changes.
        """
        count_call(self.world, self.home, bucket, rate, self.who, self.home.key)
        if rate.per >= LONG_S:
            self.rollback.append(partial(refund_call, self.world, bucket, self.who, self.home.key))

    def tell(
        self, tell: Sequence[Event], *, save: Sequence[Noun] = (), delete: Sequence[Noun] = ()
    ) -> None:
        """Publish something that lives in memory only, such as typing. See `World.publish`."""
        self.world.publish(self.home, save, delete, tell)


class Open(Scope):
    """For everybody, with or without a token. It has no home."""

    @classmethod
    async def place(cls, world: World, who: Principal, params: Params) -> int:
        return 0


class SignedIn(Scope):
    """For callers with a token. The home is the caller's own."""

    @classmethod
    async def place(cls, world: World, who: Principal, params: Params) -> int:
        return who.user_id

    def admit(self) -> None:
        if self.who.kind not in ("user", "bot"):
            raise Refused(UNAUTHORIZED)


class Between(Scope):
    """For a person and their relationship with the user `user_id`.

    The home is that of the lower user ID, so both sides change under one lock.
    """

    @classmethod
    async def place(cls, world: World, who: Principal, params: Params) -> int:
        user_id = int(params["user_id"])
        # The ID could be that of a guild, whose home must not be used as that of a user.
        await world.load_users([user_id])
        if world.known_account(user_id) is None:
            raise Refused(UNKNOWN_USER if who.user_id else UNAUTHORIZED)
        return min(who.user_id, user_id)

    def admit(self) -> None:
        if self.who.kind not in ("user", "bot"):
            raise Refused(UNAUTHORIZED)
        if self.who.kind != "user":
            raise Refused(USERS_ONLY)

    async def commit(
        self,
        *,
        save: Sequence[Noun] = (),
        delete: Sequence[Noun] = (),
        tell: Sequence[Event] = (),
    ) -> None:
        """Commit a change and tell both users. See `World.commit`."""
        await self.world.commit(self.home, save, delete, tell)


class AsServer(Scope):
    """For the server itself. It has no home."""

    @classmethod
    async def place(cls, world: World, who: Principal, params: Params) -> int:
        return 0

    def admit(self) -> None:
        if self.who.kind != "system":
            raise Refused(UNAUTHORIZED)


class OfUser(Scope):
    """For the server itself. The home is that of the user `user_id`."""

    @classmethod
    async def place(cls, world: World, who: Principal, params: Params) -> int:
        return int(params["user_id"])

    def admit(self) -> None:
        if self.who.kind != "system":
            raise Refused(UNAUTHORIZED)


class AsPerson(SignedIn):
    """For people, not bots. The home is the caller's own."""

    def admit(self) -> None:
        super().admit()
        if self.who.kind != "user":
            raise Refused(USERS_ONLY)


class AsBot(SignedIn):
    """For bots. The home is the caller's own."""

    def admit(self) -> None:
        super().admit()
        if self.who.kind != "bot":
            raise Refused(BOTS_ONLY)


class InGuild(Scope):
    """For members of the guild `guild_id`, and for the server itself."""

    __slots__ = ("_permissions", "member", "snapshot")

    holds_guild = True

    for_stranded: ClassVar[bool] = False
    """Whether a capped bot may call after the person who added it has left."""

    snapshot: Snapshot
    member: Member | None
    """The caller; None for the operator and the server, who have all permissions."""

    @classmethod
    async def place(cls, world: World, who: Principal, params: Params) -> int:
        return int(params["guild_id"])

    def admit(self) -> None:
        snapshot = self.home.snapshot
        if self.who.kind == "anonymous":
            raise Refused(UNAUTHORIZED)
        if snapshot is None or snapshot.guild is None:
            raise Refused(UNKNOWN_GUILD)
        self._enter(snapshot, MISSING_ACCESS)

    def _enter(self, snapshot: Snapshot, stranger: Error) -> None:
        who = self.who
        self.snapshot = snapshot
        self._permissions = -1
        if who.kind == "user" or who.kind == "bot":
            self.member = snapshot.members.get(who.user_id)
            if self.member is None:
                raise Refused(stranger)
            if who.kind == "bot" and snapshot.is_stranded(who.user_id) and not self.for_stranded:
                raise Refused(MISSING_ACCESS, {"reason": "bot paused"})
        else:
            self.member = None

    @property
    def guild(self) -> Guild:
        """The guild. Raises 50003 in a private channel."""
        guild = self.snapshot.guild
        if guild is None:
            raise Refused(NOT_IN_DM)
        return guild

    @property
    def permissions(self) -> int:
        """The caller's permissions here."""
        if self._permissions < 0:
            self._permissions = self.permissions_in(None)
        return self._permissions

    def permissions_in(self, channel: Channel | None) -> int:
        """Return the caller's permissions in a channel, or in the guild if it is None."""
        if self.member is None:
            return ALL
        return resolve(self.snapshot, self.member, channel, self.world.wall_ms())

    def has_message_access(self, channel: Channel) -> bool:
        """Return whether the caller has access to the messages of a channel of this guild."""
        if self.member is None:
            return True
        bits = self.permissions_in(channel)
        return has_message_access(self.snapshot, self.member, channel, bits)

    def sees_place(self, channel_id: int | None) -> bool:
        """Return whether the caller sees a channel of this guild. None stands for the guild."""
        if channel_id is None:
            return True
        channel = self.snapshot.channels.get(channel_id)
        return channel is not None and bool(self.permissions_in(channel) & P.VIEW_CHANNEL)

    def restrict(self, kept: int) -> None:
        """Take all permissions but `kept` from the caller, for the rest of this call."""
        self._permissions = self.permissions & kept

    def may(self, needs: int) -> bool:
        """Return whether the caller has all permissions in `needs`."""
        return self.permissions & needs == needs

    def require(self, needs: int) -> None:
        if self.permissions & needs != needs:
            raise self._lacking(needs)
        self.require_factor(needs)

    def _lacking(self, needs: int) -> Refused:
        """Return the refusal for missing permissions. It names the caller's timeout or hold."""
        refused = lacking(needs & ~self.permissions)
        if self.member and is_read_only(self.snapshot, self.member, self.world.wall_ms()):
            refused.more = {"reason": read_only_reason(self.member)}
        return refused

    def require_factor(self, needs: int) -> None:
        """Raise 60003 if the guild demands a second factor for `needs` and the person has none."""
        guild = self.snapshot.guild
        if (
            needs & GUARDED
            and guild is not None
            and guild.mfa_level
            and self.who.kind == "user"
            and not self.who.mfa
        ):
            raise Refused(MFA_NEEDED)

    def role(self, role_id: int, error: Error) -> Role:
        """Return a role of this guild, or raise `error`."""
        role = self.snapshot.roles.get(role_id)
        if role is None:
            raise Refused(error)
        return role

    def member_of(self, user_id: int) -> Member:
        """Return a member of this guild, or raise 10007."""
        member = self.snapshot.members.get(user_id)
        if member is None:
            raise Refused(UNKNOWN_MEMBER)
        return member

    async def commit(
        self,
        *,
        save: Sequence[Noun] = (),
        delete: Sequence[Noun] = (),
        audit: Sequence[Audit] = (),
        tell: Sequence[Event] = (),
        beside: Sequence[Noun] = (),
        hide: Sequence[Noun] = (),
        recorded: bool = False,
    ) -> None:
        """Commit a change with its audit entries, and tell everybody. See `World.commit`.

        The change is recorded for an undo, unless the caller has `recorded` it in `beside`.
        """
        entries = [self._entry(each) for each in audit]
        before, gone = self.home.snapshot or self.snapshot, [*delete, *hide]
        if entries and not recorded:
            beside = [*beside, *await record_commit(self.world, before, entries, save, gone)]
        more = await offboard(self.world, before, entries, save, gone)
        save, beside, tell = [*save, *more.save], [*beside, *more.beside], [*tell, *more.tell]
        await self.world.commit(
            self.home,
            [*save, *entries],
            delete,
            [*tell, *(AuditLogEntryCreate(entry) for entry in entries)],
            beside,
            hide,
        )

    async def write_audit(self, audit: Audit) -> None:
        """Store and publish an audit entry for a change in the message log; needs no lock."""
        entry = self._entry(audit)
        await self.world.write([entry])
        self.world.publish(self.home, tell=[AuditLogEntryCreate(entry)])

    def _entry(self, audit: Audit) -> AuditEntry:
        changes = [change for change in audit.changes if change.moved]
        entry = AuditEntry(
            id=audit.id or self.world.make_id(),
            guild_id=self.guild.id,
            user_id=self.who.user_id or None,
            action_type=audit.action,
            target_id=audit.target_id,
            changes=msgspec.json.encode([change.object() for change in changes])
            if changes
            else None,
            options=msgspec.json.encode(audit.options) if audit.options else None,
            reason=self.reason,
        )
        return locate(self.snapshot, entry, audit.channel)


class InChannel(InGuild):
    """For those who may see the channel `channel_id`, a guild's or a private one.

    A private channel has no guild, so `guild` and `require` refuse what only guilds have. Callers
    who are not in it get the same answer as for an unknown channel.
    """

    __slots__ = ("channel",)

    channel: Channel

    @classmethod
    async def place(cls, world: World, who: Principal, params: Params) -> int:
        channel_id = int(params["channel_id"])
        key = world.known_home_of(channel_id) or await world.home_of(channel_id)
        if key is None:
            raise Refused(UNKNOWN_CHANNEL)
        return key

    def admit(self) -> None:
        snapshot = self.home.snapshot
        if snapshot is None:
            raise Refused(UNKNOWN_CHANNEL)
        if self.who.kind == "anonymous":
            raise Refused(UNAUTHORIZED)
        self._enter(snapshot, UNKNOWN_CHANNEL if snapshot.guild is None else MISSING_ACCESS)
        channel = self.snapshot.channel(int(self.params["channel_id"]))
        if channel is None:
            raise Refused(UNKNOWN_CHANNEL)
        self.channel = channel
        if not self.permissions & P.VIEW_CHANNEL:
            raise lacking(P.VIEW_CHANNEL, MISSING_ACCESS)

    @property
    def thread(self) -> Thread:
        """The channel as a thread, as it is now. Raises 50024 for other channels."""
        if not self.channel.is_thread:
            raise Refused(WRONG_CHANNEL_TYPE)
        snapshot = self.home.snapshot
        thread = None if snapshot is None else snapshot.thread(self.channel.id)
        if thread is None:
            raise Refused(UNKNOWN_CHANNEL)
        return thread

    def require_unarchived(self) -> None:
        """Raise 50083 if the channel is an archived thread."""
        if self.channel.archived:
            raise Refused(THREAD_ARCHIVED)

    def refuse_thread(self) -> None:
        """Raise 50024 if the channel is a thread."""
        if self.channel.is_thread:
            raise Refused(WRONG_CHANNEL_TYPE)

    @property
    def permissions(self) -> int:
        """The caller's permissions in the channel."""
        if self._permissions < 0:
            self._permissions = self.permissions_in(self.channel)
        return self._permissions

    def require(self, needs: int) -> None:
        if self.permissions & needs != needs:
            if self.snapshot.guild is None:
                raise Refused(NOT_IN_DM)
            raise self._lacking(needs)
        self.require_factor(needs)


class InMessages(InChannel):
    """For those with access to the channel's messages.

    `permissions.has_message_access` is the rule. Every operation that reads, writes or marks
    messages has this scope.
    """

    def admit(self) -> None:
        super().admit()
        member, bits = self.member, self.permissions
        if member and not has_message_access(self.snapshot, member, self.channel, bits):
            raise Refused(MISSING_ACCESS)


class AsOperator(Scope):
    """For the operator of the server, through the admin socket. It has no home."""

    @classmethod
    async def place(cls, world: World, who: Principal, params: Params) -> int:
        return 0

    def admit(self) -> None:
        if self.who.kind != "operator":
            raise Refused(UNAUTHORIZED)


class AsOperatorInGuild(InGuild):
    """For the operator of the server, acting in the guild `guild_id`."""

    def admit(self) -> None:
        if self.who.kind != "operator":
            raise Refused(UNAUTHORIZED)
        super().admit()
