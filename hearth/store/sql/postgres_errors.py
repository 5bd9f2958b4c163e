"""Classifies the errors of PostgreSQL and of PgBouncer."""

import psycopg

from hearth.core.retry import Failure

_SQLSTATES = {
    "08": Failure.TEMPORARY,  # Connection errors, and all errors of PgBouncer.
    "25006": Failure.TEMPORARY,  # The host has become a standby.
    "25P03": Failure.TEMPORARY,  # idle_in_transaction_session_timeout
    "25P04": Failure.TEMPORARY,  # transaction_timeout
    "26": Failure.OPERATOR,  # A pool has lost a prepared statement.
    "28": Failure.OPERATOR,  # Login refused.
    "3D": Failure.OPERATOR,  # No such database.
    "3F": Failure.OPERATOR,  # No such schema.
    "40": Failure.TEMPORARY,  # Deadlock or serialization failure.
    "42501": Failure.OPERATOR,  # Missing privilege.
    "42P01": Failure.OPERATOR,  # A table is gone, or its schema is no longer accessible.
    "42P05": Failure.OPERATOR,  # A pool has shared a prepared statement.
    "53": Failure.TEMPORARY,  # Out of memory or connections.
    "53100": Failure.OPERATOR,  # Disk full.
    "53400": Failure.OPERATOR,  # A configured limit, such as temp_file_limit.
    "55": Failure.TEMPORARY,  # Lock timeout, or an object in use.
    "57": Failure.TEMPORARY,  # Shutdown, startup, or a canceled statement.
    "57P04": Failure.OPERATOR,  # Database dropped.
    "58": Failure.OPERATOR,  # I/O error on the server.
    "72": Failure.TEMPORARY,  # Snapshot too old.
    "F0": Failure.OPERATOR,  # Invalid server configuration.
    "XX001": Failure.OPERATOR,  # Corrupt data.
    "XX002": Failure.OPERATOR,  # Corrupt index.
}
"""By code, or else by its class. All other codes concern one statement."""

_AMBIGUOUS = None, "08P01", "54000"
"""Codes for which the message decides. A failed connection attempt has no code."""

_REFUSALS = (
    *("authentication failed", "no password supplied", "not permitted to log in", "pg_hba.conf"),
    *("does not exist", "permission denied", "to avoid wraparound"),
    *("certificate verify failed", "does not match host name", "does not support SSL"),
    # PgBouncer
    *("no such database", "no such user", "SSL required", "unsupported startup parameter"),
    *("statement pooling mode", "bouncer config error"),
)


def classify(error: BaseException) -> Failure:
    """Return what an error of the driver means."""
    if not isinstance(error, psycopg.Error):
        return Failure.ITEM
    code = error.sqlstate
    if code in _AMBIGUOUS and any(text in str(error) for text in _REFUSALS):
        return Failure.OPERATOR
    if code is None:
        lost = isinstance(error, psycopg.OperationalError | psycopg.InterfaceError)
        return Failure.TEMPORARY if lost else Failure.ITEM
    return _SQLSTATES.get(code) or _SQLSTATES.get(code[:2], Failure.ITEM)
