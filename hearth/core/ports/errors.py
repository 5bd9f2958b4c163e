"""Errors that every store can raise."""

from hearth.core.errors import STORAGE_FULL, ApiError
from hearth.core.retry import FailureKind


class ConflictError(Exception):
    """A unique value such as a username is taken, or a row refers to another that is missing.

    Nothing was written.
    """


class StorageFullError(Exception):
    """The disk or the message log is full. Nothing of the change was written.

    The text is a sentence for the operator: it names the disk and the space, or the setting.
    `reason` says the same to everybody, in a few words.
    """

    def __init__(self, text: str, reason: str = "disk full") -> None:
        super().__init__(text)
        self.reason = reason

    def copy(self) -> "StorageFullError":
        """Return the same error, to be raised once more."""
        return StorageFullError(str(self), self.reason)

    def to_api_error(self) -> ApiError:
        """Return the refusal of a call. This error is its cause, so that operators get the text."""
        exc = ApiError(STORAGE_FULL, {"reason": self.reason})
        exc.__cause__ = self
        return exc


class StorageUnavailableError(StorageFullError):
    """A storage server does not answer or refuses requests. Nothing of the change was written.

    `retry_s` is the time after which a new attempt makes sense. `failure` says whether the
    operator must act first.
    """

    def __init__(
        self, text: str, reason: str, retry_s: float, failure: FailureKind = FailureKind.TEMPORARY
    ) -> None:
        super().__init__(text, reason)
        self.failure = failure
        self.retry_s = retry_s

    def copy(self) -> "StorageUnavailableError":
        """Return the same error, to be raised once more."""
        return StorageUnavailableError(str(self), self.reason, self.retry_s, self.failure)

    def to_api_error(self) -> ApiError:
        """Return the refusal of a call, with the time to wait."""
        wait_s = max(1, -int(-self.retry_s // 1))
        extra = {"reason": self.reason, "retry_after": wait_s}
        exc = ApiError(STORAGE_FULL, extra, {"Retry-After": str(wait_s)})
        exc.__cause__ = self
        return exc


class DatabaseUnavailableError(StorageUnavailableError, ApiError):
    """The database cannot be reached now. Nothing of the change was written.

    All code that survives a full disk survives this too: the work waits and is repeated. Doors that
    get this error answer with status 503 and a time for the next attempt. `text` is a sentence for
    the operator.
    """

    def __init__(
        self, text: str, retry_s: int, failure: FailureKind = FailureKind.TEMPORARY
    ) -> None:
        extra = {"reason": "database away", "retry_after": retry_s}
        ApiError.__init__(self, STORAGE_FULL, extra, {"Retry-After": str(retry_s)})
        self.args = (text,)
        self.failure = failure
        self.reason = "database away"
        self.retry_s = retry_s

    def copy(self) -> "DatabaseUnavailableError":
        """Return the same error, to be raised once more."""
        return DatabaseUnavailableError(str(self), int(self.retry_s), self.failure)

    def to_api_error(self) -> ApiError:
        """Return the refusal of a call: this error itself is one."""
        return self.copy()


def failure_reason(error: ApiError | StorageFullError) -> str:
    """Return in a few words why something was not stored, for the log."""
    if isinstance(error, StorageFullError):
        return error.reason
    return str(error.extra.get("reason", error.error.text))


class StorageOpenError(Exception):
    """Stored data cannot be opened: it is damaged, or from a later version.

    The text names the file.
    """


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
