"""Private notes about other users (discord-userdoccers, "Users")."""

from hearth.core.errors import UNKNOWN_USER, ApiError, invalid_form
from hearth.core.operations import operation
from hearth.core.rate_limits import Rate
from hearth.core.users.events import UserNoteUpdate
from hearth.core.users.relationships import MAX_NOTES, NoteObject, NotePut, UserNote, note_object
from hearth.runtime.runtime import Runtime
from hearth.runtime.scopes import HumanScope


async def load_notes(runtime: Runtime, user_id: int) -> dict[str, str]:
    """Return a user's notes by user ID."""
    return {str(row.other_id): row.note for row in await runtime.metadata.notes(user_id)}


@operation("GET", "/users/@me/notes", runs_on="any_worker", extension=True)
async def list_notes(scope: HumanScope) -> dict[str, str]:
    """Return all notes of the caller by user ID."""
    return await load_notes(scope.runtime, scope.caller.user_id)


@operation("GET", "/users/@me/notes/{user_id}", runs_on="any_worker", extension=True)
async def get_note(scope: HumanScope, user_id: int) -> NoteObject:
    """Return the caller's note about a user."""
    for note in await scope.runtime.metadata.notes(scope.caller.user_id):
        if note.other_id == user_id:
            return note_object(note)
    raise ApiError(UNKNOWN_USER)


@operation(
    "PUT",
    "/users/@me/notes/{user_id}",
    rate=Rate(30, per=60),
    status=204,
    lock="call",
    extension=True,
)
async def update_note(scope: HumanScope, user_id: int, body: NotePut) -> None:
    """Replace the caller's note about a user. An empty note is deleted."""
    runtime, caller_id = scope.runtime, scope.caller.user_id
    await runtime.load_users([user_id])
    if runtime.cached_account(user_id) is None:
        raise ApiError(UNKNOWN_USER)
    note = UserNote(user_id=caller_id, other_id=user_id, note=(body.note or "").strip())
    before = {row.other_id: row for row in await runtime.metadata.notes(caller_id)}
    if note == before.get(user_id) or (not note.note and user_id not in before):
        return
    if note.note and user_id not in before and len(before) >= MAX_NOTES:
        message = f"Must be {MAX_NOTES} or fewer notes."
        raise invalid_form((("note",), "BASE_TYPE_MAX_LENGTH", message))
    events = [UserNoteUpdate(caller_id, user_id, note.note)]
    if note.note:
        await runtime.commit(scope.aggregate, events=events, store_only=[note])
    else:
        await runtime.commit(scope.aggregate, delete=[note], events=events)
