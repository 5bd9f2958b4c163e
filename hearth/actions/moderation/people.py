"""The panel for a person: their names, their invite, earlier actions, and notes of moderators."""

from hearth.actions.guilds.audit_reader import readable_entries
from hearth.actions.moderation.desk import AsModerator, signals_in
from hearth.actions.moderation.roster import last_active
from hearth.core.errors import (
    MAX_MODERATOR_NOTES,
    MISSING_PERMISSIONS,
    UNKNOWN_MODERATOR_NOTE,
    UNKNOWN_USER,
    Refused,
)
from hearth.core.limits import Rate
from hearth.core.models.audit import AuditAction, AuditLogQuery, audit_entry_object
from hearth.core.models.desk import (
    ArrivalObject,
    FormerNameObject,
    ModeratorNote,
    ModeratorNoteObject,
    NoteCreate,
    PersonObject,
    date_of,
    moderator_note_object,
)
from hearth.core.models.members import member_object
from hearth.core.models.users import User, user_object
from hearth.core.operations import operation
from hearth.core.patch import Change
from hearth.core.permissions import P
from hearth.core.wire import timestamp
from hearth.world.scopes import Audit, InGuild
from hearth.world.world import World

MOST_NOTES = 100
"""Maximum notes about one person in a guild."""

MOST_ACTIONS = 100
"""Number of the latest audit entries about a person that the panel reads."""


@operation("GET", "/guilds/{guild_id}/people/{user_id}", rate=Rate(30, per=10))
async def get_guild_person(here: AsModerator, user_id: int) -> PersonObject:
    """Return what the moderators of a guild know of a person, who need not be a member."""
    world, directory, guild_id = here.world, here.world.directory, here.guild.id
    user = await known_user(here, user_id)
    arrival = await directory.arrival(guild_id, user_id)
    names = await directory.former_names(user_id, guild_id)
    notes = None
    if user_id != here.who.user_id:
        notes = await directory.moderator_notes(guild_id, user_id)
    history = AuditLogQuery(target_id=user_id, limit=MOST_ACTIONS)
    actions = await readable_entries(here, history) if here.may(P.VIEW_AUDIT_LOG) else None
    banned = None
    if here.may(P.BAN_MEMBERS):
        banned = bool(await directory.bans_among(guild_id, [user_id]))
    named = {each.author_id for each in notes or ()}
    named |= {each.user_id for each in actions or () if each.user_id is not None}
    invite = None
    if arrival is not None and (arrival.code or arrival.inviter_id):
        lists_invites = here.permissions & (P.MANAGE_GUILD | P.VIEW_AUDIT_LOG)
        used = await directory.invite(arrival.code or "")
        visible = used is None or here.sees_place(used.channel_id)
        invite = ArrivalObject(
            code=arrival.code if lists_invites and visible else None,
            inviter_id=None if arrival.inviter_id is None else str(arrival.inviter_id),
        )
        named |= {arrival.inviter_id} if arrival.inviter_id else set()
    await world.load_users(named)
    signals, active = await signals_in(here), await last_active(here, [user_id])
    member = here.snapshot.members.get(user_id)
    present = {user.username, user.global_name, None if member is None else member.nick}
    return PersonObject(
        user=user_object(user),
        member=None if member is None else member_object(member, user),
        # The activity of other people on this server is not the guild's business.
        last_active=None if member is None else active.get(user_id),
        signals=signals.of(user_id, member),
        banned=banned,
        former_names=[
            FormerNameObject(name=each.name, until=timestamp(each.until_ms))
            for each in names
            if each.name not in present
        ],
        invite=invite,
        notes=None if notes is None else [moderator_note_object(each) for each in notes],
        actions=None if actions is None else [audit_entry_object(each) for each in actions],
        users=[user_object(one) for id in sorted(named) if (one := world.known_user(id))],
    )


@operation("POST", "/guilds/{guild_id}/people/{user_id}/notes", commits=True, status=201)
async def create_moderator_note(
    here: AsModerator, user_id: int, body: NoteCreate
) -> ModeratorNoteObject:
    """Add a note about a person, which all moderators except that person can read."""
    await known_user(here, user_id)
    if len(await _notes(here, user_id)) >= MOST_NOTES:
        raise Refused(MAX_MODERATOR_NOTES)
    note = ModeratorNote(
        id=here.world.make_id(),
        guild_id=here.guild.id,
        user_id=user_id,
        author_id=here.who.user_id,
        content=body.content.strip(),
    )
    # The text stays out of the audit log, which the person may be able to read.
    added = Change("note_id", None, str(note.id))
    await here.commit(beside=[note], audit=[Audit(AuditAction.MEMBER_UPDATE, user_id, [added])])
    return moderator_note_object(note)


@operation("DELETE", "/guilds/{guild_id}/people/{user_id}/notes/{note_id}", commits=True)
async def delete_moderator_note(here: AsModerator, user_id: int, note_id: int) -> None:
    """Delete one's own note. The owner of the guild can delete the notes of others too."""
    note = next((each for each in await _notes(here, user_id) if each.id == note_id), None)
    if note is None:
        raise Refused(UNKNOWN_MODERATOR_NOTE)
    if here.who.user_id not in (note.author_id, here.guild.owner_id):
        raise Refused(MISSING_PERMISSIONS)
    removed = Change("note_id", str(note.id), None)
    await here.commit(delete=[note], audit=[Audit(AuditAction.MEMBER_UPDATE, user_id, [removed])])


async def _notes(here: InGuild, user_id: int) -> list[ModeratorNote]:
    """Return the notes about a person; raise 50013 for that person."""
    if user_id == here.who.user_id:
        raise Refused(MISSING_PERMISSIONS)
    return await here.world.directory.moderator_notes(here.guild.id, user_id)


async def known_user(here: InGuild, user_id: int) -> User:
    """Return a user, member or not, or raise 10013."""
    await here.world.load_users([user_id])
    user = here.world.known_in(here.home.key, user_id)
    if user is None:
        raise Refused(UNKNOWN_USER)
    return user


async def kept_for_moderators(world: World, user_id: int) -> dict[str, object]:
    """Return for a data export what moderators can look up of a person, and the person's notes."""
    directory = world.directory
    day = (await directory.visits([user_id])).get(user_id)
    return {
        "last_active": None if day is None else date_of(day),
        "former_names": [
            {"guild_id": str(each.guild_id), "name": each.name, "until": timestamp(each.until_ms)}
            for each in await directory.former_names(user_id)
        ],
        "invites": [
            {"guild_id": str(each.guild_id), "code": each.code}
            for each in await directory.arrivals_of(user_id)
        ],
        "notes": [
            moderator_note_object(each) for each in await directory.moderator_notes_by(user_id)
        ],
    }
