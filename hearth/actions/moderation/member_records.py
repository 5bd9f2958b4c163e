"""A user's moderation record: former names, join source, past actions and moderator notes."""

from hearth.actions.guilds.audit_log_reader import readable_entries
from hearth.actions.moderation.member_search import get_last_active
from hearth.actions.moderation.scopes import ModeratorScope, load_signals
from hearth.core.errors import (
    MAX_MODERATOR_NOTES,
    MISSING_PERMISSIONS,
    UNKNOWN_MODERATOR_NOTE,
    UNKNOWN_USER,
    ApiError,
)
from hearth.core.guilds.audit_log import AuditAction, AuditLogQuery, audit_entry_object
from hearth.core.guilds.invite_access import can_see_invite
from hearth.core.guilds.members import member_object
from hearth.core.idempotency import Creation
from hearth.core.moderation.member_records import (
    FormerNameObject,
    JoinSourceObject,
    MemberRecordObject,
    ModeratorNote,
    ModeratorNoteObject,
    NoteCreate,
    day_to_date,
    moderator_note_object,
)
from hearth.core.operations import operation
from hearth.core.patch import FieldChange
from hearth.core.permissions import P
from hearth.core.rate_limits import Rate
from hearth.core.serialization import timestamp
from hearth.core.users.models import User, user_object
from hearth.runtime.runtime import Runtime
from hearth.runtime.scopes import AuditDraft, GuildScope

MAX_NOTES = 100
"""Maximum number of notes about one user in a guild."""

MAX_ACTIONS = 100
"""Number of recent audit log entries included in a record."""


@operation("GET", "/guilds/{guild_id}/people/{user_id}", rate=Rate(30, per=10), extension=True)
async def get_guild_person(scope: ModeratorScope, user_id: int) -> MemberRecordObject:
    """Get a user's moderation record in a guild. The user need not be a member."""
    runtime, metadata, guild_id = scope.runtime, scope.runtime.metadata, scope.guild.id
    user = await get_known_user(scope, user_id)
    arrival = await metadata.get_join_source(guild_id, user_id)
    names = await metadata.list_former_names(user_id, guild_id)
    notes = None
    if user_id != scope.caller.user_id:
        notes = await metadata.list_moderator_notes(guild_id, user_id)
    history = AuditLogQuery(target_id=user_id, limit=MAX_ACTIONS)
    actions = (
        await readable_entries(scope, history) if scope.has_permission(P.VIEW_AUDIT_LOG) else None
    )
    banned = None
    if scope.has_permission(P.BAN_MEMBERS):
        banned = bool(await metadata.bans_for_users(guild_id, [user_id]))
    user_ids = {candidate.author_id for candidate in notes or ()}
    user_ids |= {candidate.user_id for candidate in actions or () if candidate.user_id is not None}
    invite = None
    if arrival is not None and (arrival.code or arrival.inviter_id):
        lists_invites = scope.permissions & (P.MANAGE_GUILD | P.VIEW_AUDIT_LOG)
        used = await metadata.invite(arrival.code or "")
        visible = used is None or (
            scope.can_view(used.channel_id) and can_see_invite(scope.snapshot, scope.member, used)
        )
        invite = JoinSourceObject(
            code=arrival.code if lists_invites and visible else None,
            inviter_id=None if arrival.inviter_id is None else str(arrival.inviter_id),
        )
        user_ids |= {arrival.inviter_id} if arrival.inviter_id else set()
    await runtime.load_users(user_ids)
    signals, active = await load_signals(scope), await get_last_active(scope, [user_id])
    member = scope.snapshot.members.get(user_id)
    current_names = {user.username, user.global_name, None if member is None else member.nick}
    return MemberRecordObject(
        user=user_object(user),
        member=None if member is None else member_object(member, user),
        # Do not reveal the activity of non-members.
        last_active=None if member is None else active.get(user_id),
        signals=signals.for_user(user_id, member),
        banned=banned,
        former_names=[
            FormerNameObject(name=name.name, until=timestamp(name.until_ms))
            for name in names
            if name.name not in current_names
        ],
        invite=invite,
        notes=None if notes is None else [moderator_note_object(note) for note in notes],
        actions=None if actions is None else [audit_entry_object(action) for action in actions],
        users=[
            user_object(cached_user)
            for id in sorted(user_ids)
            if (cached_user := runtime.cached_user(id))
        ],
    )


async def _replay_note(scope: GuildScope, id: str, body: object) -> ModeratorNoteObject | None:
    """Return the note that an earlier attempt has created."""
    for note in await _load_notes(scope, int(scope.params["user_id"])):
        if note.id == int(id):
            return moderator_note_object(note)
    return None


@operation(
    "POST",
    "/guilds/{guild_id}/people/{user_id}/notes",
    lock="call",
    status=201,
    extension=True,
    retry=Creation(ModeratorNote, _replay_note),
)
async def create_moderator_note(
    scope: ModeratorScope, user_id: int, body: NoteCreate
) -> ModeratorNoteObject:
    """Add a note about a user, which all moderators except that user can read."""
    await get_known_user(scope, user_id)
    if len(await _load_notes(scope, user_id)) >= MAX_NOTES:
        raise ApiError(MAX_MODERATOR_NOTES)
    note = ModeratorNote(
        id=scope.runtime.make_id(),
        guild_id=scope.guild.id,
        user_id=user_id,
        author_id=scope.caller.user_id,
        content=body.content.strip(),
    )
    # The text stays out of the audit log, which the user may be able to read.
    added = FieldChange("note_id", None, str(note.id))
    await scope.commit(
        store_only=[note], audit=[AuditDraft(AuditAction.MEMBER_UPDATE, user_id, [added])]
    )
    return moderator_note_object(note)


@operation(
    "DELETE", "/guilds/{guild_id}/people/{user_id}/notes/{note_id}", lock="call", extension=True
)
async def delete_moderator_note(scope: ModeratorScope, user_id: int, note_id: int) -> None:
    """Delete your own note. The guild owner can delete any note."""
    note = next(
        (candidate for candidate in await _load_notes(scope, user_id) if candidate.id == note_id),
        None,
    )
    if note is None:
        raise ApiError(UNKNOWN_MODERATOR_NOTE)
    if scope.caller.user_id not in (note.author_id, scope.guild.owner_id):
        raise ApiError(MISSING_PERMISSIONS)
    removed = FieldChange("note_id", str(note.id), None)
    await scope.commit(
        delete=[note], audit=[AuditDraft(AuditAction.MEMBER_UPDATE, user_id, [removed])]
    )


async def _load_notes(scope: GuildScope, user_id: int) -> list[ModeratorNote]:
    """Return the notes about a user. Raises 50013 if that user is the caller."""
    if user_id == scope.caller.user_id:
        raise ApiError(MISSING_PERMISSIONS)
    return await scope.runtime.metadata.list_moderator_notes(scope.guild.id, user_id)


async def get_known_user(scope: GuildScope, user_id: int) -> User:
    """Return a user, member or not, or raise 10013."""
    await scope.runtime.load_users([user_id])
    user = scope.runtime.cached_user_in(scope.aggregate.id, user_id)
    if user is None:
        raise ApiError(UNKNOWN_USER)
    return user


async def export_moderation_data(runtime: Runtime, user_id: int) -> dict[str, object]:
    """Return a user's moderation data and the notes they wrote, for their data export."""
    metadata = runtime.metadata
    day = (await metadata.get_last_seen_days([user_id])).get(user_id)
    return {
        "last_active": None if day is None else day_to_date(day),
        "former_names": [
            {
                "guild_id": str(entry.guild_id),
                "name": entry.name,
                "until": timestamp(entry.until_ms),
            }
            for entry in await metadata.list_former_names(user_id)
        ],
        "invites": [
            {"guild_id": str(entry.guild_id), "code": entry.code}
            for entry in await metadata.list_join_sources(user_id)
        ],
        "notes": [
            moderator_note_object(entry) for entry in await metadata.list_notes_by_author(user_id)
        ],
    }
