"""Classifies the errors of PostgreSQL and of PgBouncer."""

import psycopg

from hearth.core.retry import FailureKind

_SQLSTATES = {
    "08": FailureKind.TEMPORARY,  # Connection errors, and all errors of PgBouncer.
    "25006": FailureKind.TEMPORARY,  # The host has become a standby.
    "25P03": FailureKind.TEMPORARY,  # idle_in_transaction_session_timeout
    "25P04": FailureKind.TEMPORARY,  # transaction_timeout
    "26": FailureKind.OPERATOR,  # A pool has lost a prepared statement.
    "28": FailureKind.OPERATOR,  # Login refused.
    "3D": FailureKind.OPERATOR,  # No such database.
    "3F": FailureKind.OPERATOR,  # No such schema.
    "40": FailureKind.TEMPORARY,  # Deadlock or serialization failure.
    "42501": FailureKind.OPERATOR,  # Missing privilege.
    "42P01": FailureKind.OPERATOR,  # A table is gone, or its schema is no longer accessible.
    "42P05": FailureKind.OPERATOR,  # A pool has shared a prepared statement.
    "53": FailureKind.TEMPORARY,  # Out of memory or connections.
    "53100": FailureKind.OPERATOR,  # Disk full.
    "53400": FailureKind.OPERATOR,  # A configured limit, such as temp_file_limit.
    "55": FailureKind.TEMPORARY,  # Lock timeout, or an object in use.
    "57": FailureKind.TEMPORARY,  # Shutdown, startup, or a canceled statement.
    "57P04": FailureKind.OPERATOR,  # Database dropped.
    "58": FailureKind.OPERATOR,  # I/O error on the server.
    "72": FailureKind.TEMPORARY,  # Snapshot too old.
    "F0": FailureKind.OPERATOR,  # Invalid server configuration.
    "XX001": FailureKind.OPERATOR,  # Corrupt data.
    "XX002": FailureKind.OPERATOR,  # Corrupt index.
}
"""By code, or else by its class. All other codes concern one statement."""

_AMBIGUOUS = None, "08P01", "54000"
"""Codes for which the message decides. A failed connection attempt has no code."""

_OPERATOR_MESSAGES = (
    *("authentication failed", "no password supplied", "not permitted to log in", "pg_hba.conf"),
    *("does not exist", "permission denied", "to avoid wraparound"),
    *("certificate verify failed", "does not match host name", "does not support SSL"),
    # PgBouncer
    *("no such database", "no such user", "SSL required", "unsupported startup parameter"),
    *("statement pooling mode", "bouncer config error"),
)


def classify(error: BaseException) -> FailureKind:
    """Return what an error of the driver means."""
    if not isinstance(error, psycopg.Error):
        return FailureKind.ITEM
    code = error.sqlstate
    if code in _AMBIGUOUS and any(text in str(error) for text in _OPERATOR_MESSAGES):
        return FailureKind.OPERATOR
    if code is None:
        lost = isinstance(error, psycopg.OperationalError | psycopg.InterfaceError)
        return FailureKind.TEMPORARY if lost else FailureKind.ITEM
    return _SQLSTATES.get(code) or _SQLSTATES.get(code[:2], FailureKind.ITEM)
