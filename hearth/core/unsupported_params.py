"""Parameters that Hearth does not support yet. They are rejected by name, not ignored.

`tests/conformance/deferred.json` has the same table; a test compares them.
"""

from collections import defaultdict
from typing import Any

from msgspec import UNSET, Struct

from hearth.core.errors import FEATURE_DISABLED, ApiError, ErrorSpec, form_errors


class UnsupportedParam(Struct, frozen=True, gc=False):
    """An unsupported `parameter` of an `operation`, and the reason `why`.

    If `values` or `bits` are set, only those are unsupported. A dotted name refers to a nested
    field. `issue` is the work that would add support.
    """

    operation: str
    parameter: str
    issue: str
    why: str
    values: tuple[int, ...] = ()
    bits: int = 0
    error: ErrorSpec = FEATURE_DISABLED


_ACTIVITIES = "there are no activities or games"
_EVENTS = "events go through the gateway"

UNSUPPORTED_PARAMS: tuple[UnsupportedParam, ...] = (
    UnsupportedParam(
        "create_message", "shared_client_theme", "client", "themes belong to the client"
    ),
    *(
        row
        for operation in ("update_application", "update_my_application")
        for row in (
            UnsupportedParam(
                operation, "description.localizations", "none", "descriptions have one language"
            ),
            UnsupportedParam(operation, "team_id", "none", "applications belong to one person"),
            UnsupportedParam(operation, "type", "none", _ACTIVITIES),
            UnsupportedParam(operation, "max_participants", "none", _ACTIVITIES),
            UnsupportedParam(operation, "explicit_content_filter", "none", "files are not scanned"),
            UnsupportedParam(
                operation, "role_connections_verification_url", "none", "there are no linked roles"
            ),
            UnsupportedParam(operation, "event_webhooks_status", "none", _EVENTS, values=(2,)),
            UnsupportedParam(operation, "event_webhooks_url", "none", _EVENTS),
            UnsupportedParam(operation, "event_webhooks_types", "none", _EVENTS),
        )
    ),
    UnsupportedParam("create_channel_invite", "target_type", "none", _ACTIVITIES, values=(2,)),
    UnsupportedParam("create_channel_invite", "target_application_id", "none", _ACTIVITIES),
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
    value: Any = body
    for name in row.parameter.split("."):
        value = getattr(value, name, UNSET)
    if value is UNSET or not value:
        return False
    if row.bits:
        return bool(value & row.bits)
    return value in row.values if row.values else True
