"""The operator log and alerts. Only operators can read them."""

from datetime import UTC, datetime

from msgspec import Struct

from hearth.core.backups.takeover import TakeoverReason, get_takeover_reason
from hearth.core.serialization import timestamp
from hearth.core.wire_names import wire_name

UNKNOWN_UID = (1 << 32) - 1
"""The Unix UID that is recorded for an unknown caller."""

REPAIR_FILES_ALERT = "repair-files"
"""While this alert is raised, no file is deleted as unused."""


@wire_name("OperatorEntry")
class OperatorLogEntry(Struct, frozen=True, gc=False, kw_only=True):
    """One operator action. For CLI calls, `uid` is the caller's Unix UID."""

    id: int
    at_ms: int
    uid: int
    action: str
    target_id: int
    person_id: int = 0
    """The operator who used the console, or 0 for a command."""
    summary: str = ""
    """The request in English. Users appear as `<@ID>`, so deleted accounts leave no name."""
    refused: bool = False
    """Whether the request ended with an error."""


class Alert(Struct, frozen=True, gc=False, kw_only=True):
    """A problem of the server, and what to do about it."""

    key: str
    text: str
    remedy: str
    raised_at_ms: int | None = None
    """When the problem began. None once it is solved."""
    mailed_at_ms: int = 0


class AlertText(Struct, frozen=True, gc=False):
    """The problem and its remedy."""

    text: str
    remedy: str


class AlertObject(Struct, frozen=True, gc=False):
    """An alert as operators get it."""

    key: str
    text: str
    remedy: str
    since: str
    take_over: TakeoverReason | None = None
    """Set if backups are blocked until the destination is taken over."""


def format_alert_time(wall_ms: int) -> str:
    """Return a time for an alert's text. The client finds this form, and shows its local time."""
    return f"{datetime.fromtimestamp(wall_ms / 1000, UTC):%Y-%m-%d %H:%M} UTC"


def alert_object(alert: Alert) -> AlertObject:
    """Return the API representation of an active alert."""
    since = timestamp(alert.raised_at_ms or 0)
    return AlertObject(
        alert.key, alert.text, alert.remedy, since, get_takeover_reason(alert.remedy)
    )
