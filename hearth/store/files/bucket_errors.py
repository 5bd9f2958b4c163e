"""Classifies the errors of S3 servers: Amazon S3, Backblaze B2, Cloudflare R2, MinIO and Garage.

`obstore` exposes a response only as the text of its error: the status and the body, but no headers.
"""

import html
import re
from typing import NamedTuple

from hearth.core.retry import FailureKind, classify_status
from hearth.store.files.bucket_location import BucketLocation


class BucketFaultCause(NamedTuple):
    """A failure cause: its error codes and message templates for the operator.

    `stops_start` marks a misconfiguration that prevents startup.
    """

    kind: FailureKind
    codes: str
    text: str
    todo: str
    stops_start: bool = False


CAUSES = {
    "unreachable": BucketFaultCause(
        FailureKind.TEMPORARY,
        "",
        "{endpoint} cannot be used: {reason}.",
        "Check the server, or change storage.s3_endpoint.",
    ),
    "busy": BucketFaultCause(
        FailureKind.TEMPORARY,
        "SlowDown SlowDownRead SlowDownWrite TooManyRequests ServiceUnavailable InternalError"
        " OperationAborted ConditionalRequestConflict XMinioServerNotInitialized",
        "{endpoint} is busy or has an outage: {reason}.",
        "Try again later, and check the provider's status page or the S3 server's log.",
    ),
    "interrupted": BucketFaultCause(
        FailureKind.TEMPORARY,
        "RequestTimeout IncompleteBody ClientDisconnect BadDigest XAmzContentSHA256Mismatch"
        " NoSuchUpload InvalidPart ExpiredRequest",
        "A transfer to {endpoint} was interrupted: {reason}.",
        "Try again later, and check the network.",
    ),
    "archived": BucketFaultCause(
        FailureKind.ITEM,
        "InvalidObjectState",
        "An object in {bucket} is in archive storage: {reason}.",
        "Restore the archived objects at the provider, and remove the lifecycle rule that moves"
        " them.",
    ),
    "locked": BucketFaultCause(
        FailureKind.ITEM,
        "ObjectLockedByBucketPolicy ObjectLocked",
        "An object in {bucket} is locked: {reason}.",
        "Shorten the retention period of the bucket, or wait until it ends.",
    ),
    "object": BucketFaultCause(
        FailureKind.ITEM,
        "EntityTooLarge InvalidRange PreconditionFailed",
        "{endpoint} refused a request for one object: {reason}.",
        "Check the size limits of the S3 server, and of any proxy in front of it.",
    ),
    "quota": BucketFaultCause(
        FailureKind.OPERATOR,
        "QuotaExceeded XMinioStorageFull XMinioAdminBucketQuotaExceeded InsufficientStorage",
        "The {bucket} is full or has reached a usage cap: {reason}.",
        "Raise the quota or cap at the provider, or free up space.",
    ),
    "account": BucketFaultCause(
        FailureKind.OPERATOR,
        "AccountProblem AllAccessDisabled InvalidPayer NotSignedUp NotEntitled UserSuspended",
        "{endpoint} has suspended the account: {reason}.",
        "Check the account and its billing at the provider.",
    ),
    "expired": BucketFaultCause(
        FailureKind.OPERATOR,
        "ExpiredToken InvalidToken TokenRefreshRequired Unauthorized",
        "{endpoint} does not accept the key {key}: {reason}.",
        "Change storage.s3_key_id and storage.s3_secret.",
    ),
    "certificate": BucketFaultCause(
        FailureKind.OPERATOR,
        "",
        "{endpoint} cannot be used: {reason}.",
        "Renew its certificate, or change storage.s3_endpoint.",
    ),
    "checksum": BucketFaultCause(
        FailureKind.OPERATOR,
        "",
        "{endpoint} requires a checksum other than SHA-256: {reason}.",
        "Update the S3 server, or use a bucket without Object Lock.",
    ),
    "refused": BucketFaultCause(
        FailureKind.OPERATOR,
        "NotImplemented",
        "{endpoint} refused a request: {reason}.",
        "Check the settings of the bucket, and storage.s3_endpoint.",
    ),
    "bucket": BucketFaultCause(
        FailureKind.OPERATOR,
        "NoSuchBucket InvalidBucketName",
        "{endpoint} has no {bucket}.",
        "Create the bucket, or change storage.files.",
        stops_start=True,
    ),
    "key": BucketFaultCause(
        FailureKind.OPERATOR,
        "InvalidAccessKeyId",
        "{endpoint} does not recognize the key {key}.",
        "Change storage.s3_key_id.",
        stops_start=True,
    ),
    "secret": BucketFaultCause(
        FailureKind.OPERATOR,
        "SignatureDoesNotMatch",
        "{endpoint} rejected the request signature.",
        "Change storage.s3_secret.",
        stops_start=True,
    ),
    "region": BucketFaultCause(
        FailureKind.OPERATOR,
        "AuthorizationHeaderMalformed PermanentRedirect IllegalLocationConstraint"
        " IllegalLocationConstraintException IncorrectEndpoint InvalidRegion InvalidRegionName",
        "The {bucket} is not in region {region}: {reason}.",
        "Change storage.s3_region or storage.s3_endpoint.",
        stops_start=True,
    ),
    "clock": BucketFaultCause(
        FailureKind.OPERATOR,
        "RequestTimeTooSkewed",
        "The clocks on this machine and {endpoint} differ by more than 15 minutes.",
        "Synchronize the clock: timedatectl set-ntp true.",
        stops_start=True,
    ),
    "denied": BucketFaultCause(
        FailureKind.OPERATOR,
        "AccessDenied",
        "{endpoint} does not let the key {key} use {bucket}: {reason}.",
        "Let it list the bucket, and read, write and delete objects, or change storage.s3_key_id.",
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


class BucketFault(NamedTuple):
    """Why a request failed. `cause` is a key of `CAUSES`, and `status` is 0 without a response."""

    cause: str
    status: int
    reason: str
    text: str
    todo: str

    @property
    def kind(self) -> FailureKind:
        """The meaning of the failure for the caller."""
        return CAUSES[self.cause].kind

    @property
    def stops_start(self) -> bool:
        """Whether a setting or the clock is wrong."""
        return CAUSES[self.cause].stops_start


def classify_bucket_error(location: BucketLocation, error: BaseException) -> BucketFault:
    """Return why a request failed and how to fix it. The message contains no secrets."""
    text = str(error)
    status = int(match[2]) if (match := _STATUS.search(text)) else 0
    name, reason = _find_cause(text, status), _describe(error)
    explanation = CAUSES[name].text.format(
        endpoint=location.endpoint,
        bucket=f'bucket "{location.bucket}"',
        key=location.key_id,
        region=location.region,
        reason=reason,
    )
    return BucketFault(name, status, reason, explanation, CAUSES[name].todo)


def parse_error_code(error: BaseException | str) -> str:
    """Extract the S3 error code from an error or response, or return an empty string."""
    match = _CODE.search(str(error))
    return match[1] if match else ""


def is_missing_object(error: BaseException) -> bool:
    """Return whether a 404 is about the object, and not about the bucket or from a proxy."""
    if not isinstance(error, FileNotFoundError):
        return False
    if code := parse_error_code(error):
        return code not in _BY_CODE
    return not str(error).partition("Debug source")[0].partition("404 Not Found:")[2].strip()


def _find_cause(text: str, status: int) -> str:
    known = _BY_CODE.get(parse_error_code(text))
    if known in (None, "denied") and status in (400, 403):
        for name, pattern in _BY_MESSAGE.items():
            if re.search(pattern, _parse_message(text), re.IGNORECASE):
                return name
    if known is not None:
        return known
    if status:
        busy = classify_status(status) is FailureKind.TEMPORARY or "Throttl" in parse_error_code(
            text
        )
        return _BY_STATUS.get(status, "busy" if busy else "refused")
    if _REDIRECT in text:
        return "region"
    return "certificate" if "InvalidCertificate" in text else "unreachable"


def _parse_message(text: str) -> str:
    match = _MESSAGE.search(text)
    return " ".join(html.unescape(match[1]).split())[:300].rstrip(".") if match else ""


def _describe(error: BaseException) -> str:
    """Return the server's own explanation, or the innermost cause that an error names."""
    text = str(error)
    if code := parse_error_code(text):
        return f"{code} ({message})" if (message := _parse_message(text)) else code
    if _REDIRECT in text:
        return "requests are redirected"
    if match := _STATUS.search(text) or _NETWORK.search(text):
        return next(filter(None, match.groups())).strip()
    if isinstance(error, TimeoutError) or "timed out" in text.lower() or "TimedOut" in text:
        return "the connection timed out"
    return text.partition("\n")[0][:200]
