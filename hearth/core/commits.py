"""Commits: the one form of every change, and how a commit changes a snapshot."""

from collections.abc import Callable, Sequence
from functools import cache
from typing import Any, cast, get_args

import msgspec
from msgspec import Struct

from hearth.core.events.all import EVENTS
from hearth.core.events.automod import ProfileActionExecuted
from hearth.core.events.base import Event
from hearth.core.events.interactions import EphemeralCreate, EphemeralDelete, EphemeralUpdate
from hearth.core.events.private import (
    PrivateChannelCreate,
    PrivateChannelDelete,
    PrivateChannelUpdate,
)
from hearth.core.events.social import FriendPresence
from hearth.core.events.threads import ThreadMembersUpdate
from hearth.core.imports.state import Import, ImportCursor, ImportedPage, ImportedThing
from hearth.core.models.accounts import (
    Account,
    OneTimeLink,
    RecoveryCode,
    SecondFactor,
    TokenUse,
)
from hearth.core.models.announcements import Crosspost
from hearth.core.models.application_emojis import ApplicationEmoji
from hearth.core.models.assets import Asset
from hearth.core.models.attachments import PendingUpload, StoredFile
from hearth.core.models.audit import AuditEntry
from hearth.core.models.authors import (
    AuthorSweep,
    Claim,
    ClaimRequest,
    ClaimSecret,
    FormerAccess,
    ImportedAuthor,
    Objection,
    Origin,
)
from hearth.core.models.automod import AutomodRule
from hearth.core.models.bans import Ban, BanSweep
from hearth.core.models.channels import Channel
from hearth.core.models.commands import Command, CommandPermissions
from hearth.core.models.desk import Arrival, FormerName, MemberFlag, ModeratorNote, Visit
from hearth.core.models.devices import DeviceUse, StoredDevice
from hearth.core.models.emojis import Emoji, EmojiImage
from hearth.core.models.erasure import Copy, Erasure, KeptTitle
from hearth.core.models.exports import GuildExport, Harvest
from hearth.core.models.guilds import Guild, Snapshot
from hearth.core.models.integrations import Integration
from hearth.core.models.interactions import EphemeralMessage, Interaction
from hearth.core.models.invites import Invite
from hearth.core.models.mail import Digest, KnownDevice, MailAddress, QueuedLetter
from hearth.core.models.maintenance import Figures, StoredSettings
from hearth.core.models.members import Departure, Member
from hearth.core.models.mentions import Mention
from hearth.core.models.notifying import Decisions
from hearth.core.models.oauth import AccessToken, Authorization, AuthorizationCode, SigningKey
from hearth.core.models.operators import Alert, OperatorEntry
from hearth.core.models.polls import OpenPoll
from hearth.core.models.presence import Presence, showing
from hearth.core.models.private import Recipient, as_member
from hearth.core.models.reports import Appeal, Report
from hearth.core.models.request_log import RequestLog
from hearth.core.models.roles import Role
from hearth.core.models.saved import SavedMessage
from hearth.core.models.scheduled import ScheduledLogin, ScheduledMessage
from hearth.core.models.scheduled_events import Attendance, ScheduledEvent
from hearth.core.models.settings import (
    DismissedMention,
    NotificationSettings,
    PinAck,
    Setting,
)
from hearth.core.models.sign_in import Identity, Passkey, UsedChallenge
from hearth.core.models.social import Note, Relationship
from hearth.core.models.sounds import Sound
from hearth.core.models.stickers import Sticker
from hearth.core.models.templates import Template
from hearth.core.models.threads import ThreadCount, ThreadMember
from hearth.core.models.undo import (
    DeletedChannel,
    KeptBlob,
    KeptMember,
    KeptMessage,
    ModeratorAction,
)
from hearth.core.models.users import Application, Credential, ReadState, Token, User
from hearth.core.models.voice import Call, StageInstance, VoiceChannel, VoiceState
from hearth.core.models.webhooks import Webhook, WebhookUse
from hearth.core.models.welcome import (
    InviteTargets,
    JoinRequest,
    OnboardingAnswers,
    VanityAddress,
    Welcome,
)
from hearth.core.threads import CHANGING, memberships_ended, threads_after
from hearth.core.wire_names import WIRE_NAMES, get_wire_name, wire_name


@wire_name("Loaded")
class Loaded(Struct, frozen=True, gc=False, array_like=True):
    """The state in which an owner has read a home. It precedes the home's commits (decision 0126).

    It travels alone in a commit of no home, which workers of earlier versions ignore.
    """

    key: int
    n: int
    fingerprint: bytes
    counts: list[ThreadCount]


Noun = (
    Loaded
    | Guild
    | Channel
    | ThreadMember
    | ThreadCount
    | Role
    | Member
    | User
    | Presence
    | Credential
    | Token
    | TokenUse
    | Account
    | SecondFactor
    | RecoveryCode
    | OneTimeLink
    | Passkey
    | UsedChallenge
    | Identity
    | Application
    | ApplicationEmoji
    | RequestLog
    | Command
    | CommandPermissions
    | ReadState
    | Mention
    | AuditEntry
    | Recipient
    | OperatorEntry
    | Alert
    | StoredSettings
    | Figures
    | Emoji
    | EmojiImage
    | Sticker
    | Sound
    | OpenPoll
    | Crosspost
    | Copy
    | KeptTitle
    | Erasure
    | Webhook
    | WebhookUse
    | Ban
    | BanSweep
    | Departure
    | AutomodRule
    | Report
    | Appeal
    | ModeratorAction
    | DeletedChannel
    | KeptMember
    | KeptMessage
    | KeptBlob
    | Import
    | ImportCursor
    | ImportedThing
    | ImportedPage
    | Arrival
    | FormerName
    | MemberFlag
    | ModeratorNote
    | Visit
    | Origin
    | ImportedAuthor
    | FormerAccess
    | Claim
    | ClaimRequest
    | ClaimSecret
    | AuthorSweep
    | Objection
    | Invite
    | InviteTargets
    | VanityAddress
    | Welcome
    | OnboardingAnswers
    | JoinRequest
    | Authorization
    | AuthorizationCode
    | AccessToken
    | SigningKey
    | Integration
    | Relationship
    | Note
    | Setting
    | NotificationSettings
    | PinAck
    | DismissedMention
    | StoredDevice
    | DeviceUse
    | SavedMessage
    | ScheduledMessage
    | ScheduledLogin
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
    | VoiceState
    | VoiceChannel
    | StageInstance
    | Call
    | Decisions
    | MailAddress
    | QueuedLetter
    | Digest
    | KnownDevice
)
"""Every type that can be stored or published. A new stored type needs a row here."""


_SIGHT = frozenset({Guild, Channel, Role, Integration})


def _is_thread(noun: Noun) -> bool:
    return type(noun) is Channel and noun.is_thread


class Commit(Struct, gc=False):
    """One change of one home: the stored objects that it saves and deletes, and the events.

    `n` numbers the commits of a home without gaps, and `epoch` belongs to the owner. The owner and
    every process that follows the home apply a commit by the same `World.receive`.
    """

    home: int
    epoch: int
    n: int
    save: Sequence[Noun] = ()
    delete: Sequence[Noun] = ()
    tell: Sequence[Event] = ()
    is_presence: bool = False
    """Whether the commit only shows people as online or offline. `__post_init__` sets it.

    If thousands of people log in, nearly all commits are of this kind.
    """
    unknown_types: Sequence[str] = ()
    """Wire names of parts that only a newer version can decode. The receiver must reload."""

    def __post_init__(self) -> None:
        save, delete = self.save, self.delete
        if save or delete:
            self.is_presence = {*map(type, save), *map(type, delete)} == {Presence}

    @property
    def loaded(self) -> Loaded | None:
        """Return the content of a commit that only says that a home was loaded."""
        return self.save[0] if self.save and isinstance(self.save[0], Loaded) else None

    @property
    def moves_sight(self) -> bool:
        """Return whether the commit may change which channels members see."""
        for nouns in (self.save, self.delete):
            for noun in nouns:
                if type(noun) in _SIGHT and not _is_thread(noun):
                    return True
        return False


IN_SNAPSHOT: dict[type[Any], tuple[str, str]] = {
    Channel: ("channels", "id"),
    Role: ("roles", "id"),
    Member: ("members", "user_id"),
    User: ("users", "id"),
    Presence: ("presences", "user_id"),
    Recipient: ("recipients", "user_id"),
    Integration: ("integrations", "bot_id"),
    Emoji: ("emojis", "id"),
    Sticker: ("stickers", "id"),
    AutomodRule: ("automod_rules", "id"),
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


def with_capped_bots(
    before: Snapshot | None, save: Sequence[Noun], delete: Sequence[Noun]
) -> Sequence[Noun]:
    """Return `save`, and the integrations of capped bots whose sponsors change or leave.

    These bots may see other channels afterwards. A saved integration makes every process look.
    """
    if before is None or before.guild is None or not before.guild.bots_capped:
        return save
    nouns = (*save, *delete)
    changed = {noun.user_id for noun in nouns if isinstance(noun, Member)}
    named = {noun.bot_id for noun in nouns if isinstance(noun, Integration)}
    kept = (each for each in before.integrations.values() if each.bot_id not in named)
    return [*save, *(each for each in kept if each.user_id in changed)]


def with_left_threads(
    before: Snapshot | None, delete: Sequence[Noun], tell: Sequence[Event]
) -> Sequence[Event]:
    """Return `tell`, and an event for each active thread whose members leave the guild."""
    if before is None or not before.threads:
        return tell
    ended = memberships_ended(before.threads.values(), delete)
    return [*tell, *(ThreadMembersUpdate(id, removed=user_ids) for id, user_ids in ended.items())]


def _show(snapshot: Snapshot, presence: Presence) -> None:
    # Equal IDs share one object, which saves 48 bytes for each person online.
    member = snapshot.members.get(presence.user_id)
    snapshot.presences[(member or presence).user_id] = showing(presence)


def apply(before: Snapshot, commit: Commit) -> Snapshot:
    """Return the snapshot after `commit`. Small tables are copied, large ones change in place."""
    if commit.is_presence and not commit.delete:
        for shown in cast("Sequence[Presence]", commit.save):
            _show(before, shown)
        before.n = commit.n
        return before
    after: dict[str, Any] = {"n": commit.n}

    def table(name: str) -> dict[int, Any]:
        if name not in after:
            held = getattr(before, name)
            after[name] = held if name in _CHANGED_IN_PLACE else dict(held)
        return after[name]

    for noun in commit.save:
        if isinstance(noun, Guild):
            after["guild"] = noun
        elif isinstance(noun, ScheduledEvent) and not noun.is_open:
            table("scheduled_events").pop(noun.id, None)
        elif isinstance(noun, Presence):
            _show(before, noun)
        elif (place := IN_SNAPSHOT.get(type(noun))) is not None and not _is_thread(noun):
            table(place[0])[getattr(noun, place[1])] = noun
            if isinstance(noun, Recipient):
                table("members")[noun.user_id] = as_member(noun)
    for noun in commit.delete:
        place = IN_SNAPSHOT.get(type(noun))
        # A deleted user may still be the author of messages, so their object stays.
        if place is not None and not isinstance(noun, User) and not _is_thread(noun):
            table(place[0]).pop(getattr(noun, place[1]), None)
            if isinstance(noun, Member):
                table("presences").pop(noun.user_id, None)
            elif isinstance(noun, Recipient):
                table("members").pop(noun.user_id, None)
    if any(type(noun) in CHANGING for noun in commit.save) or any(
        type(noun) in CHANGING or type(noun) is Member for noun in commit.delete
    ):
        after |= threads_after(before, commit.save, commit.delete)
    return msgspec.structs.replace(before, **after)


_TYPES: dict[str, Any] = {
    WIRE_NAMES[kind]: kind
    for kind in (
        *get_args(Noun),
        PrivateChannelCreate,
        PrivateChannelUpdate,
        PrivateChannelDelete,
        FriendPresence,
        ProfileActionExecuted,
        EphemeralCreate,
        EphemeralUpdate,
        EphemeralDelete,
        *EVENTS.values(),
    )
}
"""Every type that a commit may carry, by wire name. Each needs `@wire_name`."""


_encode = msgspec.msgpack.Encoder().encode
_decode = msgspec.msgpack.Decoder().decode


def pack(commit: Commit) -> bytes:
    """Return a commit as bytes, for a bus that crosses processes."""
    save, delete = commit.save, commit.delete
    parts = [(get_wire_name(type(x)), _encode(x)) for x in (*save, *delete, *commit.tell)]
    return _encode((commit.home, commit.epoch, commit.n, len(save), len(delete), parts))


@cache
def _decoder(name: str) -> Callable[[bytes], Any]:
    return msgspec.msgpack.Decoder(_TYPES[name]).decode


def unpack(data: bytes) -> Commit:
    """Return the commit that `pack` turned into `data`."""
    home, epoch, n, saved, deleted, parts = _decode(data)
    told = saved + deleted
    return Commit(
        home,
        epoch,
        n,
        _decoded(parts[:saved]) if saved else [],
        _decoded(parts[saved:told]) if deleted else [],
        _decoded(parts[told:]),
        unknown_types=[name for name, _ in parts if name not in _TYPES],
    )


def _decoded(parts: list[tuple[str, bytes]]) -> list[Any]:
    """Decode the parts whose types this version knows."""
    return [_decoder(name)(raw) for name, raw in parts if name in _TYPES]
