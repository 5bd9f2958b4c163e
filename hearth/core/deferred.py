"""Parameters that Hearth does not support yet. They are refused by name, not ignored.

`tests/conformance/deferred.json` has the same table; a test compares them.
"""

from collections import defaultdict
from typing import Any

from msgspec import UNSET, Struct

from hearth.core.errors import (
    FEATURE_DISABLED,
    Error,
    Refused,
    form_errors,
)


class Deferred(Struct, frozen=True, gc=False):
    """One unsupported `parameter` of an `operation`. `why` is the reason, `issue` the planned
    issue.

    If `values` or `bits` are given, only these are unsupported. A dot leads into an object.
    """

    operation: str
    parameter: str
    issue: str
    why: str
    values: tuple[int, ...] = ()
    bits: int = 0
    error: Error = FEATURE_DISABLED


_ACTIVITIES = "there are no activities or games"
_EVENTS = "events go through the gateway"

ROWS: tuple[Deferred, ...] = (
    Deferred("create_message", "shared_client_theme", "client", "themes belong to the client"),
    *(
        row
        for operation in ("update_application", "update_my_application")
        for row in (
            Deferred(
                operation, "description.localizations", "none", "descriptions have one language"
            ),
            Deferred(operation, "team_id", "none", "applications belong to one person"),
            Deferred(operation, "type", "none", _ACTIVITIES),
            Deferred(operation, "max_participants", "none", _ACTIVITIES),
            Deferred(operation, "explicit_content_filter", "none", "files are not scanned"),
            Deferred(
                operation, "role_connections_verification_url", "none", "there are no linked roles"
            ),
            Deferred(operation, "event_webhooks_status", "none", _EVENTS, values=(2,)),
            Deferred(operation, "event_webhooks_url", "none", _EVENTS),
            Deferred(operation, "event_webhooks_types", "none", _EVENTS),
        )
    ),
    Deferred("create_channel_invite", "target_type", "none", _ACTIVITIES, values=(2,)),
    Deferred("create_channel_invite", "target_application_id", "none", _ACTIVITIES),
)

_BY_OPERATION: dict[str, list[tuple[str, Deferred]]] = defaultdict(list)
"""The rows by operation, each with the first field of its parameter."""

for _row in ROWS:
    _BY_OPERATION[_row.operation].append((_row.parameter.partition(".")[0], _row))


def refuse_deferred(operation: str, body: Struct | None) -> None:
    """Raise `Refused` if `body` uses an unsupported parameter.

    Null, false and empty values are accepted. The first row decides the error, which names all
    parameters with the same error.
    """
    rows = _BY_OPERATION.get(operation)
    if rows is None:
        return
    used = [row for field, row in rows if getattr(body, field, None) and _uses(row, body)]
    if used:
        error = used[0].error
        named = [
            (
                tuple(row.parameter.split(".")),
                "NOT_SUPPORTED_YET",
                f"Hearth does not take this yet: {row.why}.",
            )
            for row in used
            if row.error is error
        ]
        raise Refused(error, {"errors": form_errors(*named)})


def _uses(row: Deferred, body: Struct | None) -> bool:
    value: Any = body
    for name in row.parameter.split("."):
        value = getattr(value, name, UNSET)
    if value is UNSET or not value:
        return False
    if row.bits:
        return bool(value & row.bits)
    return value in row.values if row.values else True
