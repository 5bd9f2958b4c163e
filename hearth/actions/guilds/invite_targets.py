"""The users of a targeted invite, read from a request's CSV file or list of IDs."""

from collections.abc import Sequence
from functools import partial

from hearth.core.community.models import InviteTargets
from hearth.core.errors import ApiError, invalid_form
from hearth.core.guilds.invite_targets import (
    TEXT_FORMAT_HINT,
    InvalidTargetListError,
    read_user_ids,
)
from hearth.core.guilds.invites import InviteCreateForm
from hearth.runtime.runtime import Runtime
from hearth.runtime.scopes import GuildScope
from hearth.util.fair_queue import compute_threads
from hearth.util.outside_lock import outside_lock

TARGETS_FIELD = "target_users_file"

MAX_FILE_BYTES = 1 << 20
"""Maximum size of the file."""


async def read_new_targets(
    scope: GuildScope, code: str, body: InviteCreateForm
) -> InviteTargets | None:
    """Return the only users who can accept a new invite, or None if anybody can."""
    user_ids = body.target_user_ids
    if user_ids is None:
        return await read_targets(scope, code, body.target_users_file)
    field = "target_user_ids"
    if scope.uploads or body.target_users_file is not None:
        raise _invalid_targets(f"Send either {field} or {TARGETS_FIELD}.", field)
    if not user_ids:
        raise _invalid_targets("List at least one user, or omit this field.", field)
    await require_accounts(scope.runtime, user_ids, field)
    unique_ids = tuple(dict.fromkeys(user_ids))
    return InviteTargets(code=code, user_ids=unique_ids, created_at_ms=scope.runtime.wall_ms())


async def require_accounts(runtime: Runtime, user_ids: Sequence[int], field: str) -> None:
    """Reject a request's `field` unless each of its IDs is an account's."""
    existing_ids = {user.id for user in await runtime.metadata.users(user_ids)}
    for user_id in user_ids:
        if user_id not in existing_ids:
            raise _invalid_targets(f"No account has the ID {user_id}. Check it.", field)


async def read_targets(scope: GuildScope, code: str, text: str | None) -> InviteTargets | None:
    """Return the users in the request's file, or in `text` from its body; None without either."""
    runtime = scope.runtime
    if len(scope.uploads) > 1 or any(upload.part != TARGETS_FIELD for upload in scope.uploads):
        raise _invalid_targets(f"Send one file, in the field {TARGETS_FIELD}.")
    if scope.uploads:
        if scope.uploads[0].size > MAX_FILE_BYTES:
            raise _invalid_targets(
                "The file is larger than 1 MB. Keep only the column with the IDs."
            )
        data = b"".join([chunk async for chunk in runtime.blobs.read(scope.uploads[0].blob)])
    elif text is not None:
        data = text.encode()
    else:
        return None
    parse = partial(compute_threads.run, partial(read_user_ids, data))
    try:
        lines = await outside_lock("targets", parse)
    except InvalidTargetListError as error:
        raise _invalid_targets(str(error)) from None
    existing_ids = {user.id for user in await runtime.metadata.users(list(lines))}
    for user_id, line in lines.items():
        if user_id not in existing_ids:
            # Spreadsheets keep 15 digits of a number.
            hint = (
                f"A spreadsheet may have rounded it. {TEXT_FORMAT_HINT}"
                if user_id % 100 == 0
                else ""
            )
            raise _invalid_targets(
                f"Line {line}: no account has the ID {user_id}. {hint or 'Check it.'}"
            )
    return InviteTargets(code=code, user_ids=tuple(lines), created_at_ms=runtime.wall_ms())


def _invalid_targets(text: str, field: str = TARGETS_FIELD) -> ApiError:
    return invalid_form(((field,), "TARGET_USERS_INVALID", text))
