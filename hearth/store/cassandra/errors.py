"""Classifies the errors of Cassandra and ScyllaDB.

No error concerns only one item: each row of the log must be stored before the next one.
"""

from hearth.core.retry import FailureKind

SERVER_ERRORS = {
    "AlreadyExists": FailureKind.TEMPORARY,
    "BadCredentials": FailureKind.OPERATOR,
    "ConfigError": FailureKind.OPERATOR,
    "FunctionFailure": FailureKind.OPERATOR,
    "InvalidQuery": FailureKind.OPERATOR,  # Also guardrails, and ScyllaDB's restrictions.
    "IsBootstrapping": FailureKind.TEMPORARY,
    "Overloaded": FailureKind.TEMPORARY,
    "ProtocolError": FailureKind.OPERATOR,
    "ReadFailure": FailureKind.TEMPORARY,
    "ReadTimeout": FailureKind.TEMPORARY,
    "ServerError": FailureKind.TEMPORARY,
    "SyntaxError": FailureKind.OPERATOR,
    "TruncateError": FailureKind.TEMPORARY,
    "Unauthorized": FailureKind.OPERATOR,
    "Unavailable": FailureKind.TEMPORARY,
    "Unprepared": FailureKind.TEMPORARY,
    "WriteFailure": FailureKind.TEMPORARY,
    "WriteTimeout": FailureKind.TEMPORARY,
}
"""The protocol's errors, as the driver names them. The driver's own errors are temporary."""

_MESSAGES = {
    # The replicas of the roles are down, which looks like a wrong password or a missing right.
    "unable to perform auth": FailureKind.TEMPORARY,
    "cannot achieve consistency": FailureKind.TEMPORARY,
    # A new table has not reached all nodes yet.
    "unconfigured table": FailureKind.TEMPORARY,
    "does not exist": FailureKind.TEMPORARY,
    "column family id mismatch": FailureKind.TEMPORARY,
    "rate limit": FailureKind.TEMPORARY,
    "tombstones": FailureKind.OPERATOR,
    "read_size": FailureKind.OPERATOR,
}
"""Parts of messages that overrule the error's type."""

NO_TABLETS = "AND tablets = {'enabled': false}"

ANY_TIMESTAMP = (
    "Hearth numbers its writes instead of using the clock. Set restrict_future_timestamp: false in"
    " scylla.yaml, or remove the timestamp guardrails from cassandra.yaml."
)

_REMEDIES = {
    "permission": "Grant Hearth's role all permissions on the keyspace.",
    "tombstones": "Raise tombstone_failure_threshold in cassandra.yaml on all nodes.",
    "tablets": f"Create the keyspace with: {NO_TABLETS}.",
    "timestamp": ANY_TIMESTAMP,
}


def classify(error: BaseException) -> FailureKind:
    """Return what an error of the driver means."""
    name = type(error).__name__.removeprefix("CassErrorServer").removeprefix("CassException")
    by_type, message = SERVER_ERRORS.get(name, FailureKind.TEMPORARY), str(error).lower()
    return next((failure for part, failure in _MESSAGES.items() if part in message), by_type)


def remedy_for(error: BaseException) -> str:
    """Return what the operator should do about a refusal."""
    known = (remedy for part, remedy in _REMEDIES.items() if part in str(error).lower())
    return next(known, "See the Cassandra logs for details.")
