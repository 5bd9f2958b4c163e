"""The users of a targeted invite, read from the CSV file of a request."""

import asyncio

from hearth.core.errors import Refused, invalid_form
from hearth.core.models.welcome import InviteTargets
from hearth.core.target_lists import AS_TEXT, BadList, read_user_ids
from hearth.world.scopes import InGuild

PART = "target_users_file"

MOST_BYTES = 1 << 20
"""Maximum size of the file."""


async def read_targets(here: InGuild, code: str, text: str | None) -> InviteTargets | None:
    """Return the users in the request's file, or in `text` from its body; None without either."""
    world = here.world
    if len(here.uploads) > 1 or any(each.part != PART for each in here.uploads):
        raise _refusal(f"Send one file, in the field {PART}.")
    if here.uploads:
        if here.uploads[0].size > MOST_BYTES:
            raise _refusal("The file is larger than 1 MB. Keep only the column with the IDs.")
        data = b"".join([chunk async for chunk in world.blobs.read(here.uploads[0].blob)])
    elif text is not None:
        data = text.encode()
    else:
        return None
    try:
        lines = await asyncio.to_thread(read_user_ids, data)
    except BadList as bad:
        raise _refusal(str(bad)) from None
    known = {user.id for user in await world.directory.users(list(lines))}
    for user_id, line in lines.items():
        if user_id not in known:
            # Spreadsheets keep 15 digits of a number.
            hint = f"A spreadsheet may have rounded it. {AS_TEXT}" if user_id % 100 == 0 else ""
            raise _refusal(f"Line {line}: no account has the ID {user_id}. {hint or 'Check it.'}")
    return InviteTargets(code=code, user_ids=tuple(lines), created_at_ms=world.wall_ms())


def _refusal(text: str) -> Refused:
    return invalid_form(((PART,), "TARGET_USERS_INVALID", text))
