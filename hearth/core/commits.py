"""Commits: the unit of every state change, how it applies to a snapshot, and its encoding."""

from collections.abc import Callable, Sequence
from functools import cache
from typing import Any, get_args

import msgspec
from msgspec import Struct

from hearth.core.backups.restrictions import KeptRestriction
from hearth.core.bots.application_emojis import ApplicationEmoji
from hearth.core.bots.commands.models import ApplicationCommand, CommandPermissions
from hearth.core.bots.interactions.events import EphemeralCreate, EphemeralDelete, EphemeralUpdate
from hearth.core.bots.interactions.models import EphemeralMessage, Interaction
from hearth.core.bots.request_log import RequestLog
from hearth.core.cluster.invalidations import RecipientChange, StandingChange, TokenRotation
from hearth.core.community.archive.models import ArchiveConsent
from hearth.core.community.models import (
    InviteTargets,
    JoinRequest,
    OnboardingAnswers,
    VanityUrl,
    WelcomeSettings,
)
from hearth.core.community.role_menus.models import RoleMenu
from hearth.core.community.scheduled_events.models import Attendance, ScheduledEvent
from hearth.core.community.templates import Template
from hearth.core.e2ee.keys import DmCard, DmKeyFile
from hearth.core.e2ee.rosters import StoredRoster
from hearth.core.empty import EMPTY
from hearth.core.events.all import EVENTS
from hearth.core.events.base import Event
from hearth.core.guilds.audit_log import AuditEntry
from hearth.core.guilds.bans import Ban, BanSweep
from hearth.core.guilds.channels import Channel
from hearth.core.guilds.invites import Invite
from hearth.core.guilds.members import Departure, Member
from hearth.core.guilds.models import Guild, Snapshot
from hearth.core.guilds.ownership import OwnerAction
from hearth.core.guilds.partial import CommitMembers, keep_rows, next_summary
from hearth.core.guilds.roles import Role
from hearth.core.idempotency import Receipt
from hearth.core.imports.bridge.models import (
    BridgeChange,
    BridgeConsent,
    BridgedChannel,
    BridgeMember,
    BridgePair,
    BridgeStream,
    BridgeTitle,
)
from hearth.core.imports.claims.models import (
    AuthorClaim,
    AuthorSweep,
    ClaimRequest,
    ClaimSecret,
    FormerAccess,
    ImportedAuthor,
    ImportOrigin,
    Objection,
)
from hearth.core.imports.models import ImportCursor, ImportedEntity, ImportedPage, ImportRun
from hearth.core.messages.announcements import Crosspost
from hearth.core.messages.characters import Character
from hearth.core.messages.dms.events import DmChannelCreate, DmChannelDelete, DmChannelUpdate
from hearth.core.messages.dms.models import Recipient, as_member
from hearth.core.messages.erasure.models import ErasedMessage, Erasure, MessageCopy, RetainedTitle
from hearth.core.messages.expressions.emojis import Emoji, EmojiImage
from hearth.core.messages.expressions.stickers import Sticker
from hearth.core.messages.files.assets import Asset
from hearth.core.messages.files.attachments import PendingUpload, StoredFile, UploadPart
from hearth.core.messages.mentions import Mention
from hearth.core.messages.moves import MessageLocation
from hearth.core.messages.pages import PageEntry, PageVersion
from hearth.core.messages.polls.models import OpenPoll
from hearth.core.messages.saved.models import SavedMessage
from hearth.core.messages.scheduled.models import ScheduledLogin, ScheduledMessage
from hearth.core.moderation.automod.models import AutomodRule
from hearth.core.moderation.events import ProfileActionExecuted
from hearth.core.moderation.member_records import (
    FormerName,
    JoinSource,
    LastSeen,
    MemberFlag,
    ModeratorNote,
)
from hearth.core.moderation.notices import ModerationNotice
from hearth.core.moderation.reports.models import Appeal, Report
from hearth.core.moderation.retention.models import RetentionRule
from hearth.core.moderation.undo.models import (
    DeletedChannel,
    ModeratorAction,
    RetainedBlob,
    RetainedMember,
    RetainedMessage,
)
from hearth.core.notifications.email.models import Digest, EmailAddress, KnownDevice, QueuedEmail
from hearth.core.notifications.events import NotificationPreferencesUpdate
from hearth.core.notifications.models import StoredDecisions
from hearth.core.notifications.push.models import DeviceUse, StoredDevice
from hearth.core.oauth.integrations import Integration
from hearth.core.oauth.models import AccessToken, Authorization, AuthorizationCode, SigningKey
from hearth.core.operator.exports import GuildExport, Harvest
from hearth.core.operator.maintenance import StatisticsSample, StoredSettings
from hearth.core.operator.models import Alert, OperatorLogEntry
from hearth.core.outbox import OutboxEntry, StreamPosition
from hearth.core.threads.events import PostSummaryUpdate, ThreadMembersUpdate, ThreadUpdate
from hearth.core.threads.models import ThreadCount, ThreadMember
from hearth.core.threads.snapshots import (
    THREAD_ENTITY_TYPES,
    apply_thread_changes,
    ended_memberships,
)
from hearth.core.users.auth.login_codes import LoginCode
from hearth.core.users.auth.login_methods import Passkey, SsoIdentity, UsedChallenge
from hearth.core.users.auth.models import Account, OneTimeLink, RecoveryCode, SecondFactor, TokenUse
from hearth.core.users.auth.security import FormerAddress, SecurityEvent
from hearth.core.users.events import (
    AuthSessionChange,
    EventsLost,
    FriendPresence,
    UserGuildSettingsUpdate,
    UserSettingsUpdate,
    VoiceRemoteSignal,
)
from hearth.core.users.models import Application, Credential, ReadState, Token, User
from hearth.core.users.relationships import Relationship, UserNote
from hearth.core.users.settings import DismissedMention, NotificationSettings, PinAck, UserSetting
from hearth.core.voice.guests import GuestVisit
from hearth.core.voice.models import Call, StageInstance, VoiceChannel, VoiceState
from hearth.core.voice.remotes import VoiceRemote
from hearth.core.voice.soundboard import Sound
from hearth.core.webhooks.feeds.models import Feed
from hearth.core.webhooks.models import Webhook, WebhookUse
from hearth.core.wire_names import get_wire_name, wire_name


@wire_name("Loaded")
class AggregateLoaded(Struct, frozen=True, gc=False, array_like=True):
    """The state in which the leader loaded an aggregate. It precedes that aggregate's commits.

    It is sent alone in a commit with aggregate ID 0.
    """

    key: int
    n: int
    fingerprint: bytes
    counts: list[ThreadCount]
    partial_fingerprint: bytes = b""
    """For partial replicas, if the leader serves them."""


Entity = (
    AggregateLoaded
    | StandingChange
    | TokenRotation
    | RecipientChange
    | Guild
    | Channel
    | ThreadMember
    | ThreadCount
    | Role
    | Member
    | User
    | Credential
    | Token
    | TokenUse
    | Account
    | SecondFactor
    | RecoveryCode
    | OneTimeLink
    | Passkey
    | UsedChallenge
    | SsoIdentity
    | Application
    | ApplicationEmoji
    | RequestLog
    | ApplicationCommand
    | CommandPermissions
    | ReadState
    | Mention
    | AuditEntry
    | Recipient
    | OperatorLogEntry
    | Alert
    | KeptRestriction
    | StoredSettings
    | StatisticsSample
    | Emoji
    | EmojiImage
    | Sticker
    | Sound
    | OpenPoll
    | Crosspost
    | MessageCopy
    | RetainedTitle
    | RetentionRule
    | Erasure
    | ErasedMessage
    | MessageLocation
    | Webhook
    | WebhookUse
    | Feed
    | Ban
    | BanSweep
    | Departure
    | AutomodRule
    | Report
    | Appeal
    | ModerationNotice
    | ModeratorAction
    | DeletedChannel
    | RetainedMember
    | RetainedMessage
    | RetainedBlob
    | OwnerAction
    | ImportRun
    | ImportCursor
    | ImportedEntity
    | ImportedPage
    | BridgedChannel
    | BridgeStream
    | BridgePair
    | BridgeChange
    | BridgeConsent
    | BridgeMember
    | BridgeTitle
    | JoinSource
    | FormerName
    | MemberFlag
    | ModeratorNote
    | LastSeen
    | ImportOrigin
    | ImportedAuthor
    | FormerAccess
    | AuthorClaim
    | ClaimRequest
    | ClaimSecret
    | AuthorSweep
    | Objection
    | Invite
    | InviteTargets
    | VanityUrl
    | WelcomeSettings
    | ArchiveConsent
    | OnboardingAnswers
    | RoleMenu
    | JoinRequest
    | Authorization
    | AuthorizationCode
    | AccessToken
    | SigningKey
    | Integration
    | Relationship
    | UserNote
    | Character
    | UserSetting
    | NotificationSettings
    | PinAck
    | DismissedMention
    | StoredDevice
    | DeviceUse
    | VoiceRemote
    | GuestVisit
    | LoginCode
    | DmCard
    | DmKeyFile
    | SecurityEvent
    | FormerAddress
    | PageEntry
    | PageVersion
    | SavedMessage
    | ScheduledMessage
    | ScheduledLogin
    | StoredRoster
    | ScheduledEvent
    | Attendance
    | Template
    | Interaction
    | EphemeralMessage
    | Harvest
    | GuildExport
    | Asset
    | StoredFile
    | PendingUpload
    | UploadPart
    | VoiceState
    | VoiceChannel
    | StageInstance
    | Call
    | StoredDecisions
    | EmailAddress
    | QueuedEmail
    | Digest
    | KnownDevice
    | OutboxEntry
    | StreamPosition
    | Receipt
)
"""Every type that can be stored or published. A new stored type needs a row here."""


_VISIBILITY_TYPES = frozenset({Guild, Channel, Role, Integration})


def _affects_visibility(entity: Entity) -> bool:
    return type(entity) in _VISIBILITY_TYPES and not _is_thread(entity)


def _is_thread(entity: Entity) -> bool:
    return type(entity) is Channel and entity.is_thread


class Commit(Struct, gc=False):
    """One change to one aggregate: the saved and deleted entities, and the resulting events.

    `version` numbers an aggregate's commits without gaps, and `epoch` identifies the leader. The
    leader and all replicas apply a commit through `Runtime.receive`.
    """

    aggregate_id: int
    epoch: int
    version: int
    save: Sequence[Entity] = ()
    delete: Sequence[Entity] = ()
    events: Sequence[Event] = ()
    unknown_types: Sequence[str] = ()
    """Wire names of parts that only a newer version can decode. The receiver must reload."""
    members: CommitMembers | None = None
    """For the partial replicas of a huge guild. Its leader sets this after applying the commit."""

    @property
    def loaded(self) -> AggregateLoaded | None:
        """The payload, if this commit only announces that an aggregate was loaded."""
        return self.save[0] if self.save and isinstance(self.save[0], AggregateLoaded) else None

    @property
    def changes_visibility(self) -> bool:
        """Return whether the commit may change which channels members see."""
        return any(map(_affects_visibility, self.save)) or any(
            map(_affects_visibility, self.delete)
        )

    def outdates_visibility_index(self, before: Snapshot) -> bool:
        """Like `changes_visibility`, but False if channels are only moved, renamed or the like."""
        saved = filter(_affects_visibility, self.save)
        if not all(_keeps_access(before, entity) for entity in saved):
            return True
        return any(map(_affects_visibility, self.delete))

    def changes_user(self, user: User) -> bool:
        """Return whether a saved user is a change, as opposed to a copy for a guild's replicas."""
        return not self.version or self.aggregate_id == user.id


_BROADCAST_TYPES = frozenset(
    {Application, RecipientChange, Relationship, StoredSettings, StandingChange}
)

_BROADCAST_DELETIONS = _BROADCAST_TYPES | {Token, SecondFactor}

_RECIPIENT_EVENTS = frozenset({UserGuildSettingsUpdate, NotificationPreferencesUpdate})

_DM_PRIVACY = frozenset({"restricted_guilds", "default_guilds_restricted"})


def broadcast_part(commit: Commit) -> Commit | None:
    """Return the cache invalidations that every other process of a cluster needs, if any."""
    recipients = {
        event.user_id
        for event in commit.events
        if type(event) in _RECIPIENT_EVENTS
        or (type(event) is UserSettingsUpdate and not _DM_PRIVACY.isdisjoint(event.changed))
    }
    if not (commit.save or commit.delete or recipients):
        return None
    save = [
        entity
        for entity in commit.save
        if type(entity) in _BROADCAST_TYPES
        or (type(entity) is User and commit.changes_user(entity))
        # A login's token is unversioned, and in no cache yet. Others may have been paused.
        or (type(entity) is Token and commit.version)
    ]
    save += [
        TokenRotation(event.user, event.before, event.after)
        for event in commit.events
        if type(event) is AuthSessionChange
    ]
    save += map(RecipientChange, recipients)
    delete = [e for e in commit.delete if type(e) in _BROADCAST_DELETIONS]
    return Commit(0, 0, 0, save, delete) if save or delete else None


SNAPSHOT_TABLES: dict[type[Any], tuple[str, str]] = {
    Channel: ("channels", "id"),
    Role: ("roles", "id"),
    Member: ("members", "user_id"),
    User: ("users", "id"),
    Recipient: ("recipients", "user_id"),
    Integration: ("integrations", "bot_id"),
    Emoji: ("emojis", "id"),
    Sticker: ("stickers", "id"),
    AutomodRule: ("automod_rules", "id"),
    RoleMenu: ("role_menus", "id"),
    Sound: ("sounds", "id"),
    ScheduledEvent: ("scheduled_events", "id"),
    Webhook: ("webhooks", "id"),
    VoiceState: ("voice_states", "user_id"),
    VoiceChannel: ("voice_channels", "channel_id"),
    StageInstance: ("stages", "channel_id"),
    Call: ("calls", "channel_id"),
}
"""For each type that a snapshot holds: the snapshot's table, and the field that is the key."""

_CHANGED_IN_PLACE = {"members", "users", "presences", "recipients"}
"""Tables that are too large to copy at each commit (see `Snapshot`)."""


def find_joins(before: Snapshot | None, save: Sequence[Entity]) -> dict[int, Entity]:
    """Return the users who gain access to an aggregate, each with the entity that grants it."""
    joins: dict[int, Entity] = {}
    for entity in save:
        if type(entity) is Member or type(entity) is Recipient:
            if before is None or entity.user_id not in before.members:
                joins[entity.user_id] = entity
        elif type(entity) is Integration and before and before.is_stranded(entity.bot_id):
            joins[entity.bot_id] = entity
    return joins


def with_left_threads(
    before: Snapshot | None, delete: Sequence[Entity], events: Sequence[Event]
) -> Sequence[Event]:
    """Return `events`, and an event for each active thread whose members leave the guild."""
    if before is None or not before.threads:
        return events
    ended = ended_memberships(before.threads.values(), delete)
    return [*events, *(ThreadMembersUpdate(id, removed=user_ids) for id, user_ids in ended.items())]


def share_empty_tables(snapshot: Snapshot) -> None:
    """Free the empty tables of a newly loaded snapshot that commits would copy anyway."""
    for name in snapshot.__struct_fields__:
        if name not in _CHANGED_IN_PLACE and getattr(snapshot, name) == EMPTY:
            setattr(snapshot, name, EMPTY)


def _keeps_access(before: Snapshot, entity: Entity) -> bool:
    """Return whether an entity is a channel with the same type and overwrites as before."""
    if type(entity) is not Channel or (old := before.channels.get(entity.id)) is None:
        return False
    return (old.type, old.overwrites) == (entity.type, entity.overwrites)


def apply_commit(before: Snapshot, commit: Commit) -> Snapshot:
    """Return the snapshot after `commit`. Small tables are copied, large ones change in place."""
    after: dict[str, Any] = {"n": commit.version}
    if (carried := commit.members) is not None:
        keep_rows(before, carried.required)
        after["summary"] = carried.summary
        after["is_partial"] = before.is_partial and carried.summary is not None
    elif before.summary is not None:
        after["summary"] = next_summary(before.summary, before.members, commit.save, commit.delete)

    def table(name: str) -> dict[int, Any]:
        if name not in after:
            current = getattr(before, name)
            after[name] = current if name in _CHANGED_IN_PLACE else dict(current)
        return after[name]

    for entity in commit.save:
        if isinstance(entity, Guild):
            after["guild"] = entity
        elif isinstance(entity, ScheduledEvent) and not entity.is_open:
            table("scheduled_events").pop(entity.id, None)
        elif isinstance(entity, User):  # The table is the user cache, which decides on updates.
            before.users.setdefault(entity.id, entity)
        elif (location := SNAPSHOT_TABLES.get(type(entity))) is not None and not _is_thread(entity):
            table(location[0])[getattr(entity, location[1])] = entity
            if isinstance(entity, Recipient):
                table("members")[entity.user_id] = as_member(entity)
            elif isinstance(entity, Member) and entity.is_guest:
                table("guests")[entity.user_id] = entity
    for entity in commit.delete:
        location = SNAPSHOT_TABLES.get(type(entity))
        # A deleted user may still be the author of messages, so their object stays.
        if location is not None and not isinstance(entity, User) and not _is_thread(entity):
            table(location[0]).pop(getattr(entity, location[1]), None)
            if isinstance(entity, Member):
                table("presences").pop(entity.user_id, None)
                if entity.user_id in before.guests:
                    table("guests").pop(entity.user_id, None)
            elif isinstance(entity, Recipient):
                table("members").pop(entity.user_id, None)
    if any(type(entity) in THREAD_ENTITY_TYPES for entity in commit.save) or any(
        type(entity) in THREAD_ENTITY_TYPES or type(entity) is Member for entity in commit.delete
    ):
        after |= apply_thread_changes(before, commit.save, commit.delete)
    return msgspec.structs.replace(before, **after)


_TYPES: dict[str, Any] = {
    get_wire_name(kind): kind
    for kind in (
        *get_args(Entity),
        DmChannelCreate,
        DmChannelUpdate,
        DmChannelDelete,
        EventsLost,
        FriendPresence,
        ProfileActionExecuted,
        EphemeralCreate,
        EphemeralUpdate,
        EphemeralDelete,
        *EVENTS.values(),
    )
}
"""Every type that a commit may carry, by wire name."""


_encode = msgspec.msgpack.Encoder().encode
_decode = msgspec.msgpack.Decoder().decode
_decode_members = msgspec.msgpack.Decoder(CommitMembers).decode


def encode_commit(commit: Commit) -> bytes:
    """Encode a commit for other processes."""
    save, delete, events = commit.save, commit.delete, commit.events
    if len(events) == 1 and type(signal := events[0]) is VoiceRemoteSignal:
        # An unknown type makes 0.2.0 reload their caches, and a held key would send two per
        # second. They see an empty settings update instead.
        events = [UserSettingsUpdate(signal.user, {}, signal)]
    elif events and type(events[0]) is PostSummaryUpdate:
        # Each reply in a forum would make all sessions of the guild identify again on 0.2.0.
        # It sees an update of no thread instead.
        summaries = tuple(event for event in events if type(event) is PostSummaryUpdate)
        others = [event for event in events if type(event) is not PostSummaryUpdate]
        events = [ThreadUpdate(0, wrapped=summaries), *others]
    parts = [(get_wire_name(type(x)), _encode(x)) for x in (*save, *delete, *events)]
    fields = commit.aggregate_id, commit.epoch, commit.version, len(save), len(delete), parts
    # Workers of 0.2.0 on the same machine expect six fields. Only clusters have the seventh.
    return _encode(fields if commit.members is None else (*fields, _encode(commit.members)))


@cache
def _decoder(name: str) -> Callable[[bytes], Any]:
    return msgspec.msgpack.Decoder(_TYPES[name]).decode


def decode_commit(data: bytes) -> Commit:
    """Decode the output of `encode_commit`."""
    aggregate_id, epoch, version, saved, deleted, parts, *extra = _decode(data)
    events_start = saved + deleted
    events = _decode_parts(parts[events_start:])
    if events and type(first := events[0]) is UserSettingsUpdate and first.wrapped is not None:
        events[0] = first.wrapped
    elif events and type(first := events[0]) is ThreadUpdate and first.wrapped:
        events[:1] = first.wrapped
    return Commit(
        aggregate_id,
        epoch,
        version,
        _decode_parts(parts[:saved]) if saved else [],
        _decode_parts(parts[saved:events_start]) if deleted else [],
        events,
        unknown_types=[name for name, _ in parts if name not in _TYPES],
        members=_decode_members(extra[0]) if extra else None,
    )


def _decode_parts(parts: list[tuple[str, bytes]]) -> list[Any]:
    """Decode the parts whose types this version knows."""
    return [_decoder(name)(raw) for name, raw in parts if name in _TYPES]
