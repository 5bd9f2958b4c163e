"""Errors that every store can raise."""

from typing import Self

from hearth.core.errors import STORAGE_FULL, ApiError
from hearth.core.retry import FailureKind

UNCONFIRMED_REASON = "data unconfirmed"

OUTAGE_REASONS = "database away", "messages away", "broker away"
"""Why a server is not ready while PostgreSQL, Cassandra or a cluster's broker is down."""


class ConflictError(Exception):
    """A unique or foreign key constraint was violated. Nothing was written."""


class StorageError(Exception):
    """A store can't do its work now, but may later. Nothing was written.

    Catch this class to wait, retry or answer with a 503. The message is for the operator, and
    `reason` is a short version that is safe to show to clients.
    """

    def __init__(self, text: str, reason: str) -> None:
        super().__init__(text)
        self.reason = reason

    def copy(self) -> "StorageError":
        return type(self)(str(self), self.reason)

    def to_api_error(self) -> ApiError:
        """Return a 503 with this error as its cause, so that operators see the message."""
        exc = ApiError(STORAGE_FULL, {"reason": self.reason})
        exc.__cause__ = self
        return exc


class StorageFullError(StorageError):
    """A disk or the message log accepts no more data. The message names the disk or the setting."""

    def __init__(self, text: str, reason: str = "disk full") -> None:
        super().__init__(text, reason)


class StorageUnavailableError(StorageError):
    """A storage server is down or rejects requests. Nothing was written.

    `retry_s` is the suggested retry delay. `failure` says whether the operator must act first.
    """

    def __init__(
        self, text: str, reason: str, retry_s: float, failure: FailureKind = FailureKind.TEMPORARY
    ) -> None:
        super().__init__(text, reason)
        self.failure = failure
        self.retry_s = retry_s

    @property
    def outage_reason(self) -> str | None:
        """A short cause for the log."""
        return self.reason

    def copy(self) -> "StorageUnavailableError":
        return StorageUnavailableError(str(self), self.reason, self.retry_s, self.failure)

    def to_api_error(self) -> ApiError:
        """Return a 503 with a Retry-After header."""
        wait_s = max(1, -int(-self.retry_s // 1))
        extra = {"reason": self.reason, "retry_after": wait_s}
        exc = ApiError(STORAGE_FULL, extra, {"Retry-After": str(wait_s)})
        exc.__cause__ = self
        return exc


class _OutageError(StorageUnavailableError, ApiError):
    """A store that requests also read is unreachable. Nothing was written.

    Clients get a 503 with a Retry-After header. `text` is for the operator.
    """

    def __init__(
        self, text: str, retry_s: int, failure: FailureKind = FailureKind.TEMPORARY
    ) -> None:
        extra = {"reason": self.reason, "retry_after": retry_s}
        ApiError.__init__(self, STORAGE_FULL, extra, {"Retry-After": str(retry_s)})
        self.args = (text,)
        self.failure = failure
        self.retry_s = retry_s

    def copy(self) -> Self:
        return type(self)(str(self), int(self.retry_s), self.failure)

    def to_api_error(self) -> ApiError:
        """Return a copy, because this is already an `ApiError`."""
        return self.copy()


class DatabaseUnavailableError(_OutageError):
    """The metadata store is unreachable."""

    reason = "database away"


class MessagesUnavailableError(_OutageError):
    """The message store is unreachable."""

    reason = "messages away"


class OutdatedDataError(MessagesUnavailableError):
    """Other data has used the keyspace since. Jobs wait for the confirmation as in an outage."""

    reason = UNCONFIRMED_REASON

    def __init__(
        self,
        text: str = (
            "This server's bans and permissions may be outdated, so it serves no messages. If"
            " this is the server to keep, run `hearth admin confirm-data`, and try again."
        ),
        retry_s: int = 30,
        failure: FailureKind = FailureKind.OPERATOR,
    ) -> None:
        super().__init__(text, retry_s, failure)
        self.extra = {**self.extra, "message": text}


def failure_reason(error: ApiError | StorageError) -> str:
    """Return a short reason for a failed write, for the log."""
    if isinstance(error, StorageError):
        return error.reason
    return str(error.extra.get("reason", error.error.text))


def awaits_confirmation(error: Exception) -> bool:
    """Return whether `hearth admin confirm-data` is the remedy for an error."""
    if not isinstance(error, ApiError | StorageError):
        return False
    return failure_reason(error) == UNCONFIRMED_REASON


class StorageOpenError(Exception):
    """Stored data cannot be opened: it is damaged, or from a later version.

    The text names the file.
    """


class SupersededDataError(StorageOpenError):
    """Another copy of the data has used the keyspace since, so this one needs a confirmation."""


class DamagedMetadataError(StorageOpenError):
    """The SQLite metadata is damaged, and another attempt fails too until it is repaired."""


class StorageUnreachableError(StorageOpenError):
    """A storage server cannot be reached now. A later start can succeed.

    `setting` is the name of the setting in section [storage] that has the server's address.
    """

    def __init__(
        self, text: str, setting: str, failure: FailureKind = FailureKind.TEMPORARY
    ) -> None:
        super().__init__(text)
        self.setting = setting
        self.failure = failure
