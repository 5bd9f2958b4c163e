"""Scopes: a call's aggregate, its caller, and what the caller may do there."""

from collections.abc import Mapping, Sequence
from functools import partial
from typing import ClassVar

import msgspec
from msgspec.structs import replace

from hearth.core.commits import Entity
from hearth.core.errors import (
    BOTS_ONLY,
    MFA_NEEDED,
    MISSING_ACCESS,
    MISSING_PERMISSIONS,
    NOT_IN_DM,
    THREAD_ARCHIVED,
    UNAUTHORIZED,
    UNKNOWN_CHANNEL,
    UNKNOWN_GUILD,
    UNKNOWN_MEMBER,
    UNKNOWN_MESSAGE,
    UNKNOWN_USER,
    USERS_ONLY,
    WRONG_CHANNEL_TYPE,
    ApiError,
    ErrorSpec,
    missing_permissions,
)
from hearth.core.events.base import Event
from hearth.core.guilds.audit_log import AuditAction, AuditEntry
from hearth.core.guilds.audit_log_access import with_entry_channel
from hearth.core.guilds.channels import Channel
from hearth.core.guilds.events import AuditLogEntryCreate
from hearth.core.guilds.guest_view import GuestView
from hearth.core.guilds.members import Member
from hearth.core.guilds.models import Guild, Snapshot
from hearth.core.guilds.roles import Role
from hearth.core.messages.files.attachments import Upload
from hearth.core.moderation.automod.rules import Violation
from hearth.core.moderation.notices import SHOW_REASON_PARAM
from hearth.core.moderation.undo.models import ModeratorAction
from hearth.core.operations import Principal
from hearth.core.patch import FieldChange
from hearth.core.permissions import (
    ALL_PERMISSIONS,
    MFA_PERMISSIONS,
    P,
    has_message_access,
    is_read_only,
    read_only_reason,
    resolve_permissions,
)
from hearth.core.rate_limits import Rate
from hearth.core.threads.models import Thread
from hearth.runtime.aggregate import Aggregate
from hearth.runtime.change import GuildCall
from hearth.runtime.outbox import Step
from hearth.runtime.rate_limits import PERSISTENT_WINDOW_S, count_call, refund_call
from hearth.runtime.rollback import RollbackStack
from hearth.runtime.runtime import Runtime
from hearth.util.outside_lock import is_repeat

Params = Mapping[str, int | str]

LOCATION_PARAM = "located_in"
"""The aggregate that the sender of a forwarded call has found. Clients can't set it."""


class AuditDraft(msgspec.Struct, frozen=True, gc=False):
    """A commit's audit log entry. The reason comes from the request."""

    action: AuditAction
    target_id: int | None
    changes: Sequence[FieldChange] = ()
    options: Mapping[str, str] | None = None
    channel: Channel | None = None
    """The affected channel or thread, if it cannot be derived from the snapshot."""
    id: int = 0
    """The ID of the entry and of its `ModeratorAction`, if the caller must know it beforehand."""


class Scope:
    """The base of all scopes: runtime, aggregate, caller and path parameters."""

    __slots__ = (
        "action_group_id",
        "aggregate",
        "automod_matches",
        "caller",
        "params",
        "reason",
        "rollback",
        "runtime",
        "uploads",
        "version",
    )

    def __init__(
        self, runtime: Runtime, aggregate: Aggregate, caller: Principal, params: Params
    ) -> None:
        self.runtime = runtime
        self.aggregate = aggregate
        self.version = aggregate.version
        """The aggregate's version when the caller was authorized."""
        self.caller = caller
        self.params = params
        self.reason: str | None = None
        """Reason for the audit log, from the request."""
        self.uploads: Sequence[Upload] = ()
        """Files that came with the request."""
        self.automod_matches: Sequence[Violation] = ()
        """Automod matches for a message that is not stored yet."""
        self.rollback = RollbackStack()
        self.action_group_id = 0
        """Joins this request's undoable actions. A later batch sets that of its request."""

    has_snapshot: ClassVar[bool] = False
    """Whether the aggregate is a guild or a DM, and has a snapshot."""

    token_in_path: ClassVar[bool] = False
    """Whether a token in the path identifies the caller, who then arrives as anonymous."""

    forwards_location: ClassVar[bool] = False
    """Whether `locate` takes `LOCATION_PARAM`, so that the leader doesn't repeat a query."""

    @classmethod
    async def locate(cls, runtime: Runtime, caller: Principal, params: Params) -> int:
        """Return the ID of a call's aggregate; raise `ApiError` if there is none."""
        raise NotImplementedError

    @classmethod
    def rate_limit_principal(
        cls, runtime: Runtime, aggregate: Aggregate, caller: Principal, params: Params
    ) -> Principal:
        """Return the caller to rate-limit when the path contains a token."""
        return caller

    @classmethod
    def uploader_id(cls, caller: Principal, params: Params) -> int:
        """Return the user or webhook whose upload quota the call uses."""
        return int(params.get("webhook_id", caller.user_id))

    @classmethod
    def target_channel_id(cls, params: Params) -> int:
        """Return the channel of a call, or 0. If it is an archived thread, the dispatcher loads
        it.
        """
        return int(params.get("channel_id", 0))

    def authorize(self) -> None:
        """Check that the caller has access, and load what the scope holds."""

    def require(self, needs: int) -> None:
        """Raise 50013 unless the caller has all permissions in `needs`."""
        if needs:
            raise ApiError(MISSING_PERMISSIONS)

    def rate_limit(self, bucket: str, rate: Rate) -> None:
        """Count this call against an additional rate limit.

        Rejected calls don't count against long-window limits, such as the one on name changes.
        """
        is_refundable = rate.per >= PERSISTENT_WINDOW_S
        if not is_refundable and is_repeat(("rate limit", bucket)):
            return
        count_call(self.runtime, self.aggregate, bucket, rate, self.caller, self.aggregate.id)
        if is_refundable:
            self.rollback.append(
                partial(refund_call, self.runtime, bucket, self.caller, self.aggregate.id)
            )

    def publish(
        self, events: Sequence[Event], *, save: Sequence[Entity] = (), delete: Sequence[Entity] = ()
    ) -> None:
        """Publish a transient change, such as typing. See `Runtime.publish`."""
        self.runtime.publish(self.aggregate, save, delete, events)


class PublicScope(Scope):
    """For everyone, with or without a token. It has no aggregate."""

    @classmethod
    async def locate(cls, runtime: Runtime, caller: Principal, params: Params) -> int:
        return 0


class UserScope(Scope):
    """For callers with a token. The aggregate is the caller's own."""

    @classmethod
    async def locate(cls, runtime: Runtime, caller: Principal, params: Params) -> int:
        return caller.user_id

    def authorize(self) -> None:
        if self.caller.kind not in ("user", "bot"):
            raise ApiError(UNAUTHORIZED)


class RelationshipScope(Scope):
    """For a user and their relationship with the user `user_id`.

    It uses the lower user ID's aggregate, so both sides change under one lock.
    """

    @classmethod
    async def locate(cls, runtime: Runtime, caller: Principal, params: Params) -> int:
        user_id = int(params["user_id"])
        # The ID might be a guild's, whose aggregate must not be treated as a user's.
        await runtime.load_users([user_id])
        if runtime.cached_account(user_id) is None:
            raise ApiError(UNKNOWN_USER if caller.user_id else UNAUTHORIZED)
        return min(caller.user_id, user_id)

    def authorize(self) -> None:
        if self.caller.kind not in ("user", "bot"):
            raise ApiError(UNAUTHORIZED)
        if self.caller.kind != "user":
            raise ApiError(USERS_ONLY)

    async def commit(
        self,
        *,
        save: Sequence[Entity] = (),
        delete: Sequence[Entity] = (),
        events: Sequence[Event] = (),
        store_only: Sequence[Entity] = (),
        then: Sequence[Step] = (),
    ) -> None:
        """Commit a change and notify both users. See `Runtime.commit`."""
        await self.runtime.commit(
            self.aggregate,
            save=save,
            delete=delete,
            events=events,
            store_only=store_only,
            then=then,
        )


class SystemScope(Scope):
    """For the server itself. It has no aggregate."""

    @classmethod
    async def locate(cls, runtime: Runtime, caller: Principal, params: Params) -> int:
        return 0

    def authorize(self) -> None:
        if self.caller.kind != "system":
            raise ApiError(UNAUTHORIZED)


class SystemUserScope(Scope):
    """For the server itself. The aggregate is that of the user `user_id`."""

    @classmethod
    async def locate(cls, runtime: Runtime, caller: Principal, params: Params) -> int:
        return int(params["user_id"])

    def authorize(self) -> None:
        if self.caller.kind != "system":
            raise ApiError(UNAUTHORIZED)


class GuildLeaderScope(SystemScope):
    """For the server itself, in the leader of `guild_id`. That guild need not exist."""

    has_snapshot = True

    @classmethod
    async def locate(cls, runtime: Runtime, caller: Principal, params: Params) -> int:
        return int(params["guild_id"])


class HumanScope(UserScope):
    """For users, not bots. The aggregate is the caller's own."""

    def authorize(self) -> None:
        super().authorize()
        if self.caller.kind != "user":
            raise ApiError(USERS_ONLY)


class BotScope(UserScope):
    """For bots. The aggregate is the caller's own."""

    def authorize(self) -> None:
        super().authorize()
        if self.caller.kind != "bot":
            raise ApiError(BOTS_ONLY)


class GuildScope(Scope):
    """For members of the guild `guild_id`, and for the server itself."""

    __slots__ = ("_permissions", "member", "snapshot")

    has_snapshot = True

    allows_stranded_bots: ClassVar[bool] = False
    """Whether a capped bot may call after the user who added it has left."""

    token_reader_id: int | None = None
    """The reader whose webhook token made this call. None for the creator's token."""

    snapshot: Snapshot
    member: Member | None
    """The caller; None for the operator and the server, who have all permissions."""

    @classmethod
    async def locate(cls, runtime: Runtime, caller: Principal, params: Params) -> int:
        return int(params["guild_id"])

    def authorize(self) -> None:
        snapshot = self.aggregate.snapshot
        if self.caller.kind == "anonymous":
            raise ApiError(UNAUTHORIZED)
        if snapshot is None or snapshot.guild is None:
            raise ApiError(UNKNOWN_GUILD)
        self._bind_member(snapshot, MISSING_ACCESS)

    def _bind_member(self, snapshot: Snapshot, non_member_error: ErrorSpec) -> None:
        caller = self.caller
        self.snapshot = snapshot
        self._permissions = -1
        if caller.kind == "user" or caller.kind == "bot":
            member = snapshot.members.get(caller.user_id)
            if member is None:
                raise ApiError(non_member_error)
            self.member = snapshot.without_deleted_roles(member)
            if (
                caller.kind == "bot"
                and snapshot.is_stranded(caller.user_id)
                and not self.allows_stranded_bots
            ):
                raise ApiError(MISSING_ACCESS, {"reason": "bot paused"})
        else:
            self.member = None

    @property
    def guild(self) -> Guild:
        """The guild. Raises 50003 in a DM."""
        guild = self.snapshot.guild
        if guild is None:
            raise ApiError(NOT_IN_DM)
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
            return ALL_PERMISSIONS
        return resolve_permissions(self.snapshot, self.member, channel, self.runtime.wall_ms())

    def has_message_access(self, channel: Channel) -> bool:
        """Return whether the caller has access to the messages of a channel of this guild."""
        if self.member is None:
            return True
        bits = self.permissions_in(channel)
        return has_message_access(self.snapshot, self.member, channel, bits)

    def can_view(self, channel_id: int | None) -> bool:
        """Return whether the caller can view a channel in this guild. None means the guild."""
        if channel_id is None:
            return True
        channel = self.snapshot.channels.get(channel_id)
        return channel is not None and bool(self.permissions_in(channel) & P.VIEW_CHANNEL)

    def guest_view(self) -> GuestView:
        """Return what the caller, who is a guest, sees of the guild."""
        assert self.member is not None
        return GuestView(self.snapshot, self.member)

    def restrict(self, retained: int) -> None:
        """Restrict the caller to the `retained` permissions for the rest of this call."""
        self._permissions = self.permissions & retained

    def has_permission(self, needs: int) -> bool:
        """Return whether the caller has all permissions in `needs`."""
        return self.permissions & needs == needs

    def require(self, needs: int) -> None:
        if self.permissions & needs != needs:
            raise self._permission_error(needs)
        self.require_mfa(needs)

    def _permission_error(self, needs: int) -> ApiError:
        """Return the error for missing permissions. It names the caller's timeout or hold."""
        exc = missing_permissions(needs & ~self.permissions)
        if self.member and is_read_only(self.snapshot, self.member, self.runtime.wall_ms()):
            exc.extra = {"reason": read_only_reason(self.member)}
        sponsor = self.snapshot.members.get(self.snapshot.sponsor_id(self.caller.user_id) or 0)
        if sponsor and is_read_only(self.snapshot, sponsor, self.runtime.wall_ms()):
            exc.extra = {"reason": "bot paused"}
        return exc

    def require_mfa(self, needs: int) -> None:
        """Raise 60003 if the guild requires 2FA for `needs` and the user has not enabled it."""
        guild = self.snapshot.guild
        if (
            needs & MFA_PERMISSIONS
            and guild is not None
            and guild.mfa_level
            and self.caller.kind == "user"
            and not self.caller.mfa
        ):
            raise ApiError(MFA_NEEDED)

    def require_human(self) -> Member:
        """Return the calling member. Raise 20001 for a bot, the operator and the server."""
        if self.caller.kind != "user":
            raise ApiError(USERS_ONLY)
        return self.get_member(self.caller.user_id)

    def get_role(self, role_id: int, error: ErrorSpec) -> Role:
        """Return a role of this guild, or raise `error`."""
        role = self.snapshot.roles.get(role_id)
        if role is None:
            raise ApiError(error)
        return role

    def get_member(self, user_id: int) -> Member:
        """Return a member of this guild, or raise 10007."""
        member = self.snapshot.members.get(user_id)
        if member is None:
            raise ApiError(UNKNOWN_MEMBER)
        return self.snapshot.without_deleted_roles(member)

    async def commit(
        self,
        *,
        save: Sequence[Entity] = (),
        delete: Sequence[Entity] = (),
        audit: Sequence[AuditDraft] = (),
        events: Sequence[Event] = (),
        store_only: Sequence[Entity] = (),
        hide: Sequence[Entity] = (),
        then: Sequence[Step] = (),
        recorded: bool = False,
        is_restoration: bool = False,
    ) -> None:
        """Commit and publish a change with its audit entries. See `Runtime.commit`.

        The change is recorded for undo, unless the caller has already `recorded` it in
        `store_only`.
        """
        call = GuildCall(
            before=self.aggregate.snapshot or self.snapshot,
            caller=self.caller,
            shown_reason=self.shown_reason,
            audit_entries=[self.audit_entry(draft) for draft in audit],
            is_recorded=recorded,
            is_restoration=is_restoration,
            group_actions=self.group_actions,
            message_id=self.params.get("message_id"),
        )
        await self.runtime.commit(
            self.aggregate,
            save=save,
            delete=delete,
            events=events,
            store_only=store_only,
            hide=hide,
            then=then,
            call=call,
        )

    def action_group(self) -> int:
        """Return the group of this request's undoable actions."""
        self.action_group_id = self.action_group_id or self.runtime.make_id()
        return self.action_group_id

    def group_actions(self, rows: Sequence[Entity]) -> list[Entity]:
        """Put the actions among some rows into this request's group."""
        return [
            replace(row, group_id=self.action_group()) if type(row) is ModeratorAction else row
            for row in rows
        ]

    async def write_audit(self, audit: AuditDraft) -> None:
        """Store and publish an audit entry for a change outside SQL; needs no lock."""
        entry = self.audit_entry(audit)
        await self.runtime.write([entry])
        self.runtime.publish(self.aggregate, events=[AuditLogEntryCreate(entry)])

    @property
    def shown_reason(self) -> str | None:
        """The request's reason, if the caller lets the affected users read it."""
        return self.reason if SHOW_REASON_PARAM in self.params else None

    def audit_entry(self, audit: AuditDraft) -> AuditEntry:
        """Return an unsaved audit entry by the caller."""
        changes = [change for change in audit.changes if change.is_changed]
        entry = AuditEntry(
            id=audit.id or self.runtime.make_id(),
            guild_id=self.guild.id,
            user_id=self.caller.user_id or None,
            action_type=audit.action,
            target_id=audit.target_id,
            changes=msgspec.json.encode([change.to_json() for change in changes])
            if changes
            else None,
            options=msgspec.json.encode(audit.options) if audit.options else None,
            reason=self.reason,
        )
        return with_entry_channel(self.snapshot, entry, audit.channel)


class ChannelScope(GuildScope):
    """For those who may see the channel `channel_id`, in a guild or a DM.

    In a DM, `guild` and `require` reject guild-only features. Callers outside the DM get the same
    error as for an unknown channel.
    """

    __slots__ = ("channel",)

    channel: Channel

    @classmethod
    async def locate(cls, runtime: Runtime, caller: Principal, params: Params) -> int:
        channel_id = int(params["channel_id"])
        aggregate_id = runtime.cached_aggregate_id_of(channel_id) or await runtime.aggregate_id_of(
            channel_id
        )
        if aggregate_id is None:
            raise ApiError(UNKNOWN_CHANNEL)
        return aggregate_id

    def authorize(self) -> None:
        snapshot = self.aggregate.snapshot
        if snapshot is None:
            raise ApiError(UNKNOWN_CHANNEL)
        if self.caller.kind == "anonymous":
            raise ApiError(UNAUTHORIZED)
        self._bind_member(snapshot, UNKNOWN_CHANNEL if snapshot.guild is None else MISSING_ACCESS)
        channel = self.snapshot.channel(int(self.params["channel_id"]))
        if channel is None:
            raise ApiError(UNKNOWN_CHANNEL)
        self.channel = channel
        if not self.permissions & P.VIEW_CHANNEL:
            raise missing_permissions(P.VIEW_CHANNEL, MISSING_ACCESS)

    @property
    def thread(self) -> Thread:
        """The thread's current state. Raises 50024 for other channel types."""
        if not self.channel.is_thread:
            raise ApiError(WRONG_CHANNEL_TYPE)
        snapshot = self.aggregate.snapshot
        thread = None if snapshot is None else snapshot.thread(self.channel.id)
        if thread is None:
            raise ApiError(UNKNOWN_CHANNEL)
        return thread

    def require_unarchived(self) -> None:
        """Raise 50083 if the channel is an archived thread."""
        if self.channel.archived:
            raise ApiError(THREAD_ARCHIVED)

    def reject_thread(self) -> None:
        """Raise 50024 if the channel is a thread."""
        if self.channel.is_thread:
            raise ApiError(WRONG_CHANNEL_TYPE)

    @property
    def permissions(self) -> int:
        """The caller's permissions in the channel."""
        if self._permissions < 0:
            self._permissions = self.permissions_in(self.channel)
        return self._permissions

    def require(self, needs: int) -> None:
        if self.permissions & needs != needs:
            if self.snapshot.guild is None:
                raise ApiError(NOT_IN_DM)
            raise self._permission_error(needs)
        self.require_mfa(needs)


class MessageScope(ChannelScope):
    """For those with access to the channel's messages.

    `permissions.has_message_access` is the rule. Every operation that reads, writes or marks
    messages has this scope.
    """

    def authorize(self) -> None:
        super().authorize()
        member, bits = self.member, self.permissions
        if member and not has_message_access(self.snapshot, member, self.channel, bits):
            raise ApiError(MISSING_ACCESS)
        if member and self.caller.guest:
            message_id = self.params.get("message_id")
            if message_id is not None and int(message_id) < member.first_message_id:
                raise ApiError(UNKNOWN_MESSAGE)


class SystemGuildScope(GuildScope):
    """For the server itself, acting in the guild `guild_id`."""

    def authorize(self) -> None:
        if self.caller.kind != "system":
            raise ApiError(UNAUTHORIZED)
        super().authorize()


class OperatorScope(Scope):
    """For the operator of the server, through the admin socket. It has no aggregate."""

    @classmethod
    async def locate(cls, runtime: Runtime, caller: Principal, params: Params) -> int:
        return 0

    def authorize(self) -> None:
        if self.caller.kind != "operator":
            raise ApiError(UNAUTHORIZED)


class OperatorGuildScope(GuildScope):
    """For the operator of the server, acting in the guild `guild_id`."""

    def authorize(self) -> None:
        if self.caller.kind != "operator":
            raise ApiError(UNAUTHORIZED)
        super().authorize()
