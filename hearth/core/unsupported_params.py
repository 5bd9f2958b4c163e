"""Parameters that Hearth does not support yet. They are rejected by name, not ignored.

A field or flag that restricts access belongs here unless it is enforced.
"""

from collections import defaultdict
from typing import Any, cast

from msgspec import UNSET, Struct

from hearth.core.errors import FEATURE_DISABLED, ApiError, ErrorSpec, form_errors
from hearth.core.guilds.channels import SPOILER_CHANNEL


class UnsupportedParam(Struct, frozen=True, gc=False):
    """An unsupported `parameter` of an `operation`, and the reason `why`.

    If `values` or `bits` are set, only those are unsupported. A dotted name refers to a nested
    field, also in each item of a list.
    """

    operation: str
    parameter: str
    why: str
    values: tuple[int, ...] = ()
    bits: int = 0
    error: ErrorSpec = FEATURE_DISABLED


_ACTIVITIES = "there are no activities or games"
_EVENTS = "events go through the gateway"
_SPOILERS = "channels have no spoiler gate"

UNSUPPORTED_PARAMS: tuple[UnsupportedParam, ...] = (
    UnsupportedParam("create_message", "shared_client_theme", "themes belong to the client"),
    *(
        row
        for operation in ("update_application", "update_my_application")
        for row in (
            UnsupportedParam(
                operation, "description.localizations", "descriptions have one language"
            ),
            UnsupportedParam(operation, "team_id", "applications belong to one person"),
            UnsupportedParam(operation, "type", _ACTIVITIES),
            UnsupportedParam(operation, "max_participants", _ACTIVITIES),
            UnsupportedParam(operation, "explicit_content_filter", "files are not scanned"),
            UnsupportedParam(
                operation, "role_connections_verification_url", "there are no linked roles"
            ),
            UnsupportedParam(operation, "event_webhooks_status", _EVENTS, values=(2,)),
            UnsupportedParam(operation, "event_webhooks_url", _EVENTS),
            UnsupportedParam(operation, "event_webhooks_types", _EVENTS),
        )
    ),
    UnsupportedParam("create_channel_invite", "target_type", _ACTIVITIES, values=(2,)),
    UnsupportedParam("create_channel_invite", "target_application_id", _ACTIVITIES),
    UnsupportedParam("create_guild_channel", "flags", _SPOILERS, bits=SPOILER_CHANNEL),
    UnsupportedParam("update_channel", "flags", _SPOILERS, bits=SPOILER_CHANNEL),
    UnsupportedParam("create_my_guild", "channels.flags", _SPOILERS, bits=SPOILER_CHANNEL),
)

_BY_OPERATION: dict[str, list[tuple[str, UnsupportedParam]]] = defaultdict(list)
"""The rows by operation, each with the first field of its parameter."""

for _row in UNSUPPORTED_PARAMS:
    _BY_OPERATION[_row.operation].append((_row.parameter.partition(".")[0], _row))


def reject_unsupported_params(operation: str, body: Struct | None) -> None:
    """Raise `ApiError` if `body` uses an unsupported parameter.

    Null, false and empty values are accepted. The first row decides the error, which names all
    parameters with the same error.
    """
    rows = _BY_OPERATION.get(operation)
    if rows is None:
        return
    used = [row for field, row in rows if getattr(body, field, None) and _is_used(row, body)]
    if used:
        error = used[0].error
        problems = [
            (
                tuple(row.parameter.split(".")),
                "NOT_SUPPORTED_YET",
                f"Hearth does not support this yet: {row.why}.",
            )
            for row in used
            if row.error is error
        ]
        raise ApiError(error, {"errors": form_errors(*problems)})


def _is_used(row: UnsupportedParam, body: Struct | None) -> bool:
    values: list[Any] = [body]
    for name in row.parameter.split("."):
        parents = [item for value in values for item in _items(value)]
        values = [getattr(parent, name, UNSET) for parent in parents]
    return any(_is_unsupported(row, value) for value in values)


def _items(value: Any) -> list[Any]:
    return cast("list[Any]", value) if isinstance(value, list) else [value]


def _is_unsupported(row: UnsupportedParam, value: Any) -> bool:
    if value is UNSET or not value:
        return False
    if row.bits:
        return bool(value & row.bits)
    return value in row.values if row.values else True
