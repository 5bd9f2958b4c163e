"""Classifies the errors of Cassandra and ScyllaDB.

No error concerns only one item: each row of the log must be stored before the next one.
"""

from hearth.core.retry import Failure

SERVER_ERRORS = {
    "AlreadyExists": Failure.TEMPORARY,
    "BadCredentials": Failure.OPERATOR,
    "ConfigError": Failure.OPERATOR,
    "FunctionFailure": Failure.OPERATOR,
    "InvalidQuery": Failure.OPERATOR,  # Also guardrails, and ScyllaDB's restrictions.
    "IsBootstrapping": Failure.TEMPORARY,
    "Overloaded": Failure.TEMPORARY,
    "ProtocolError": Failure.OPERATOR,
    "ReadFailure": Failure.TEMPORARY,
    "ReadTimeout": Failure.TEMPORARY,
    "ServerError": Failure.TEMPORARY,
    "SyntaxError": Failure.OPERATOR,
    "TruncateError": Failure.TEMPORARY,
    "Unauthorized": Failure.OPERATOR,
    "Unavailable": Failure.TEMPORARY,
    "Unprepared": Failure.TEMPORARY,
    "WriteFailure": Failure.TEMPORARY,
    "WriteTimeout": Failure.TEMPORARY,
}
"""The protocol's errors, as the driver names them. The driver's own errors are temporary."""

_MESSAGES = {
    # The replicas of the roles are down, which looks like a wrong password or a missing right.
    "unable to perform auth": Failure.TEMPORARY,
    "cannot achieve consistency": Failure.TEMPORARY,
    # A new table has not reached all nodes yet.
    "unconfigured table": Failure.TEMPORARY,
    "does not exist": Failure.TEMPORARY,
    "column family id mismatch": Failure.TEMPORARY,
    "rate limit": Failure.TEMPORARY,
    "tombstones": Failure.OPERATOR,
    "read_size": Failure.OPERATOR,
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


def classify(error: BaseException) -> Failure:
    """Return what an error of the driver means."""
    name = type(error).__name__.removeprefix("CassErrorServer").removeprefix("CassException")
    by_type, message = SERVER_ERRORS.get(name, Failure.TEMPORARY), str(error).lower()
    return next((failure for part, failure in _MESSAGES.items() if part in message), by_type)


def remedy_for(error: BaseException) -> str:
    """Return what the operator should do about a refusal."""
    known = (remedy for part, remedy in _REMEDIES.items() if part in str(error).lower())
    return next(known, "The logs of Cassandra's nodes have the details.")
