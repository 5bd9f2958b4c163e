"""Classifies the errors of S3 servers: Amazon S3, Backblaze B2, Cloudflare R2, MinIO and Garage.

`obstore` exposes a reply only as the text of its error: the status and the body, but no headers.
"""

import html
import re
from typing import TYPE_CHECKING, NamedTuple

from hearth.core.retry import Failure, classify_status

if TYPE_CHECKING:
    from hearth.store.bucket import Place


class Cause(NamedTuple):
    """One reason for failures: its error codes, and templates for the operator's sentences.

    With `stops_start`, a setting is wrong, so the server refuses to start.
    """

    kind: Failure
    codes: str
    text: str
    todo: str
    stops_start: bool = False


CAUSES = {
    "unreachable": Cause(
        Failure.TEMPORARY,
        "",
        "{endpoint} cannot be used: {reason}.",
        "Check the server, or change s3_endpoint in section [storage].",
    ),
    "busy": Cause(
        Failure.TEMPORARY,
        "SlowDown SlowDownRead SlowDownWrite TooManyRequests ServiceUnavailable InternalError"
        " OperationAborted ConditionalRequestConflict XMinioServerNotInitialized",
        "{endpoint} is busy or has an outage: {reason}.",
        "Try again later, and check the provider's status page or the log of the S3 server.",
    ),
    "interrupted": Cause(
        Failure.TEMPORARY,
        "RequestTimeout IncompleteBody ClientDisconnect BadDigest XAmzContentSHA256Mismatch"
        " NoSuchUpload InvalidPart ExpiredRequest",
        "A transfer to {endpoint} was interrupted: {reason}.",
        "Try again later, and check the network.",
    ),
    "archived": Cause(
        Failure.ITEM,
        "InvalidObjectState",
        "An object of {bucket} is in archive storage: {reason}.",
        "Restore the archived objects at the provider, and remove the lifecycle rule that moves"
        " them.",
    ),
    "locked": Cause(
        Failure.ITEM,
        "ObjectLockedByBucketPolicy ObjectLocked",
        "An object of {bucket} is locked: {reason}.",
        "Shorten the retention period of the bucket, or wait until it ends.",
    ),
    "object": Cause(
        Failure.ITEM,
        "EntityTooLarge InvalidRange PreconditionFailed",
        "{endpoint} refused a request for one object: {reason}.",
        "Check the size limits of the S3 server, and of any proxy in front of it.",
    ),
    "quota": Cause(
        Failure.OPERATOR,
        "QuotaExceeded XMinioStorageFull XMinioAdminBucketQuotaExceeded InsufficientStorage",
        "The {bucket} is full or has reached a usage cap: {reason}.",
        "Raise the quota or cap at the provider, or free space.",
    ),
    "account": Cause(
        Failure.OPERATOR,
        "AccountProblem AllAccessDisabled InvalidPayer NotSignedUp NotEntitled UserSuspended",
        "{endpoint} has suspended the account: {reason}.",
        "Check the account and its billing at the provider.",
    ),
    "expired": Cause(
        Failure.OPERATOR,
        "ExpiredToken InvalidToken TokenRefreshRequired Unauthorized",
        "{endpoint} does not accept the key {key}: {reason}.",
        "Change s3_key_id and s3_secret in section [storage].",
    ),
    "certificate": Cause(
        Failure.OPERATOR,
        "",
        "{endpoint} cannot be used: {reason}.",
        "Renew its certificate, or change s3_endpoint in section [storage].",
    ),
    "checksum": Cause(
        Failure.OPERATOR,
        "",
        "{endpoint} demands a checksum other than SHA-256: {reason}.",
        "Update the S3 server, or use a bucket without Object Lock.",
    ),
    "refused": Cause(
        Failure.OPERATOR,
        "NotImplemented",
        "{endpoint} refused a request: {reason}.",
        "Check the settings of the bucket, and s3_endpoint in section [storage].",
    ),
    "bucket": Cause(
        Failure.OPERATOR,
        "NoSuchBucket InvalidBucketName",
        "{endpoint} has no {bucket}.",
        "Create the bucket, or change files in section [storage].",
        stops_start=True,
    ),
    "key": Cause(
        Failure.OPERATOR,
        "InvalidAccessKeyId",
        "{endpoint} does not know the key {key}.",
        "Change s3_key_id in section [storage].",
        stops_start=True,
    ),
    "secret": Cause(
        Failure.OPERATOR,
        "SignatureDoesNotMatch",
        "{endpoint} refused the signature of requests.",
        "Change s3_secret in section [storage].",
        stops_start=True,
    ),
    "region": Cause(
        Failure.OPERATOR,
        "AuthorizationHeaderMalformed PermanentRedirect IllegalLocationConstraint"
        " IllegalLocationConstraintException IncorrectEndpoint InvalidRegion InvalidRegionName",
        "The {bucket} is not in region {region}: {reason}.",
        "Change s3_region or s3_endpoint in section [storage].",
        stops_start=True,
    ),
    "clock": Cause(
        Failure.OPERATOR,
        "RequestTimeTooSkewed",
        "The clocks of this machine and of {endpoint} differ by more than 15 minutes.",
        "Synchronise the clock: timedatectl set-ntp true.",
        stops_start=True,
    ),
    "denied": Cause(
        Failure.OPERATOR,
        "AccessDenied",
        "{endpoint} does not let the key {key} use {bucket}: {reason}.",
        "Let it list the bucket, and read, write and delete objects, or change s3_key_id in"
        " section [storage].",
        stops_start=True,
    ),
}

_BY_CODE = {code: name for name, cause in CAUSES.items() for code in cause.codes.split()}

_BY_MESSAGE = {
    "checksum": r"(content-md5|checksum).*required|missing required header.*(md5|checksum)",
    "quota": r"cap[ _]exceeded|quota (is )?(reached|exceeded)",
    "locked": r"worm protected|protected by object lock",
    "key": r"no such key:",
    "secret": r"invalid signature",
    "clock": r"date is too old",
}
"""Causes that providers hide behind the general codes `AccessDenied` and `InvalidRequest`."""

_BY_STATUS = {
    401: "expired",
    402: "account",
    403: "denied",
    404: "unreachable",  # The error page of a proxy whose S3 server is down.
    409: "busy",
    413: "object",
    416: "object",
    507: "quota",
}

_CODE = re.compile(r"<Code>([\w.]+)</Code>")
_MESSAGE = re.compile(r"<Message>([^<]+)</Message>")
_STATUS = re.compile(r"status(?: code:)? ((\d{3})[A-Za-z ]*)")
_NETWORK = re.compile(
    r'message: "([^"\n]{1,200})"'
    r'|((?:invalid peer certificate|InvalidCertificate|dns error)[^\n"(]{0,100})'
)
_REDIRECT = "redirect without LOCATION"


class Fault(NamedTuple):
    """Why a request failed. `cause` is a key of `CAUSES`, and `status` is 0 without a reply."""

    cause: str
    status: int
    reason: str
    text: str
    todo: str

    @property
    def kind(self) -> Failure:
        """The meaning of the failure for the caller."""
        return CAUSES[self.cause].kind

    @property
    def stops_start(self) -> bool:
        """Whether a setting or the clock is wrong."""
        return CAUSES[self.cause].stops_start


def explain(place: "Place", error: BaseException) -> Fault:
    """Return why a request failed, and what to do. The text has no secrets."""
    text = str(error)
    status = int(found[2]) if (found := _STATUS.search(text)) else 0
    name, reason = _cause(text, status), _reason(error)
    sentence = CAUSES[name].text.format(
        endpoint=place.endpoint,
        bucket=f'bucket "{place.bucket}"',
        key=place.key_id,
        region=place.region,
        reason=reason,
    )
    return Fault(name, status, reason, sentence, CAUSES[name].todo)


def code_of(error: BaseException | str) -> str:
    """Return the S3 server's code in an error or in a reply, or an empty text."""
    found = _CODE.search(str(error))
    return found[1] if found else ""


def is_missing_object(error: BaseException) -> bool:
    """Return whether a 404 is about the object, and not about the bucket or from a proxy."""
    if not isinstance(error, FileNotFoundError):
        return False
    if code := code_of(error):
        return code not in _BY_CODE
    return not str(error).partition("Debug source")[0].partition("404 Not Found:")[2].strip()


def _cause(text: str, status: int) -> str:
    known = _BY_CODE.get(code_of(text))
    if known in (None, "denied") and status in (400, 403):
        for name, pattern in _BY_MESSAGE.items():
            if re.search(pattern, _message(text), re.IGNORECASE):
                return name
    if known is not None:
        return known
    if status:
        busy = classify_status(status) is Failure.TEMPORARY or "Throttl" in code_of(text)
        return _BY_STATUS.get(status, "busy" if busy else "refused")
    if _REDIRECT in text:
        return "region"
    return "certificate" if "InvalidCertificate" in text else "unreachable"


def _message(text: str) -> str:
    found = _MESSAGE.search(text)
    return " ".join(html.unescape(found[1]).split())[:300].rstrip(".") if found else ""


def _reason(error: BaseException) -> str:
    """Return the server's own explanation, or the innermost cause that an error names."""
    text = str(error)
    if code := code_of(text):
        return f"{code} ({message})" if (message := _message(text)) else code
    if _REDIRECT in text:
        return "requests are redirected"
    if found := _STATUS.search(text) or _NETWORK.search(text):
        return next(filter(None, found.groups())).strip()
    if isinstance(error, TimeoutError) or "timed out" in text.lower() or "TimedOut" in text:
        return "it does not answer in time"
    return text.partition("\n")[0][:200]
