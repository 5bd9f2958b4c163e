"""Classifies Discord API errors (Discord reference, "Opcodes and Status Codes").

The JSON error code decides, because one status has many causes: 403 can mean a missing permission
or a Cloudflare block.
"""

from typing import Any, cast

from hearth.core.retry import FailureKind, classify_status

UNKNOWN_CHANNEL, UNKNOWN_GUILD, MISSING_ACCESS, MISSING_PERMISSIONS = 10003, 10004, 50001, 50013
INVALID_FORM = 50035

NO_ACCESS_CODES = frozenset({UNKNOWN_CHANNEL, UNKNOWN_GUILD, MISSING_ACCESS, MISSING_PERMISSIONS})
"""Codes that affect the whole channel, whichever part of it was requested."""

TEMPORARY_CODES = {
    20016: "rate_limited",  # slowmode
    20028: "rate_limited",  # writes to a channel
    20029: "rate_limited",  # writes to a guild
    30037: "rate_limited",  # fetches of bans
    40003: "rate_limited",  # direct messages are opened too fast
    40062: "rate_limited",  # a service's resource
    40004: "source_unreachable",  # sending is disabled for now
    40006: "source_unreachable",  # a feature is disabled for now
    110001: "source_unreachable",  # the application is not available yet
    130000: "source_unreachable",  # overloaded
    40333: "source_blocked",  # Cloudflare
}
"""Retryable codes, with the stop reason to report once retries are exhausted."""

PERMANENT_CODES = {
    40001: "token_refused",
    50014: "token_refused",
    20002: "token_of_person",
    20012: "source_blocked",  # not authorized for this application
    40002: "source_blocked",  # the account must be verified
    50178: "source_blocked",  # likewise
    50095: "source_blocked",  # not available in this location
    60003: "two_factor_required",
    50041: "source_strange",  # the version of the API is retired
}
"""Non-retryable codes, with their stop reasons."""


def get_error_code(body: Any) -> int:
    """Return the error code in the body of a response, or 0."""
    code = cast("dict[str, object]", body).get("code") if isinstance(body, dict) else 0
    return code if type(code) is int else 0


def classify_discord_error(method: str, status: int, code: int) -> tuple[FailureKind, str]:
    """Return an error's category, and the reason to report if it stops an import.

    A read skips an item only if Discord blames that item. Unknown errors must not leave gaps.
    """
    if status == 401 or code in PERMANENT_CODES:
        return FailureKind.OPERATOR, PERMANENT_CODES.get(code, "token_refused")
    if status < 400:
        return FailureKind.OPERATOR, "source_moved"
    if code in TEMPORARY_CODES or status >= 500 or classify_status(status) is FailureKind.TEMPORARY:
        return FailureKind.TEMPORARY, TEMPORARY_CODES.get(code, "source_unreachable")
    # Codes 10xxx name an unknown object, and 50xxx a request that is invalid for its object.
    if code // 1000 in (10, 50) or (code and method != "GET"):
        return FailureKind.ITEM, ""
    # A 403 without a code comes from a firewall or proxy, whose blocks usually end.
    return (
        FailureKind.TEMPORARY if status == 403 and not code else FailureKind.OPERATOR,
        "source_strange",
    )
