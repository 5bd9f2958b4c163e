"""Former usernames, which stay reserved for as long as a recovery may restore them."""

from msgspec.structs import replace

from hearth.actions.users.auth.history import build_security_event
from hearth.core.ids import created_ms, first_id
from hearth.core.users import usernames
from hearth.core.users.auth.access import RECENT_MS, is_from_signup, is_recent
from hearth.core.users.auth.security import SecurityEvent
from hearth.core.users.events import SecurityEventCreate
from hearth.core.users.models import User
from hearth.runtime.runtime import Runtime
from hearth.runtime.scopes import Scope


async def build_rename_event(scope: Scope, old_name: str) -> SecurityEventCreate:
    """Describe a change of the username. Storing its row reserves the old one."""
    event = await build_security_event(scope, "username_changed", old_name)
    return replace(event, row=replace(event.row, skeleton=usernames.skeleton(old_name)))


async def find_former_owner(runtime: Runtime, name: str) -> User | None:
    """Return the user who has recently given up this username, or one that looks like it."""
    after = first_id(runtime.wall_ms() - RECENT_MS)
    change = await runtime.metadata.last_username_change(usernames.skeleton(name), after)
    if change is None:
        return None
    return next(iter(await runtime.metadata.users([change.user_id])), None)


async def find_suspect_rename(runtime: Runtime, user_id: int) -> SecurityEvent | None:
    """Return the change that a recovery undoes. Its `detail` is the username to restore.

    An intruder may rename an account many times, so this is the first change that may be theirs.
    """
    wall_ms = runtime.wall_ms()
    changes = await runtime.metadata.username_changes(user_id, first_id(wall_ms - RECENT_MS))
    found = None
    for change in changes:
        if change.type == "username_restored":
            break
        if found is not None and _is_owners(change, changes[0], wall_ms):
            break
        found = change
    return found


def _is_owners(change: SecurityEvent, last: SecurityEvent, wall_ms: int) -> bool:
    """Return whether the owner has made a change, if an intruder has made the last one."""
    if is_from_signup(change.user_id, change.session_id, created_ms(change.id)):
        return True
    if change.session_id == last.session_id:
        return False
    is_first_session = change.session_id == change.user_id
    return is_first_session or not is_recent(created_ms(change.session_id or change.id), wall_ms)
