"""Firebase Cloud Messaging (HTTP v1), for Android apps that register an FCM token."""

import asyncio
from collections.abc import Mapping
from pathlib import Path
from typing import TYPE_CHECKING
from urllib.parse import urlencode

import msgspec
from msgspec import Struct

from hearth.core.notifications.push.errors import DELIVERY_ERRORS
from hearth.core.notifications.push.ports import DeliveryResult, Device, Notification
from hearth.core.serialization import encode
from hearth.core.text.unicode import truncate
from hearth.net.outbound.push.client import PushContext, PushHttpClient, PushServiceResponse
from hearth.net.outbound.push.payload import MAX_TITLE_LENGTH, TextPolicy

if TYPE_CHECKING:
    from cryptography.hazmat.primitives.asymmetric.rsa import RSAPrivateKey

FCM_URL = "https://fcm.googleapis.com"
OAUTH_SCOPE = "https://www.googleapis.com/auth/firebase.messaging"
GRANT_TYPE = "urn:ietf:params:oauth:grant-type:jwt-bearer"

ASSERTION_TTL_S = 3600
"""Lifetime of the JWT assertion. Google accepts at most one hour."""

TOKEN_REFRESH_MARGIN_S = 300
"""How long before expiry an access token is refreshed."""

MAX_DATA_BYTES = 4096
"""Maximum length of all keys and values of one message."""

QUOTA_WAIT_S = 60.0
"""Google's minimum wait after a quota error."""

_CHECK_ACCOUNT = (
    "Check push.fcm_account and the clock. The project must have the Firebase Cloud Messaging API"
    " turned on, and the account must be allowed to use it."
)


class ServiceAccount(Struct, frozen=True, kw_only=True):
    """The required fields of a service account key file."""

    project_id: str
    client_email: str
    private_key: str
    token_uri: str


class _Token(Struct):
    access_token: str
    expires_in: float


class _Violation(Struct):
    field: str = ""


class _Detail(Struct, rename={"error_code": "errorCode", "violations": "fieldViolations"}):
    error_code: str = ""
    violations: list[_Violation] = []


class _Error(Struct):
    status: str = ""
    details: list[_Detail] = []


class _ErrorResponse(Struct):
    error: _Error


def read_service_account(file: Path, known: ServiceAccount | None = None) -> ServiceAccount:
    """Return the service account in a file. Raises OSError, and ValueError for other content."""
    account = msgspec.json.decode(file.read_bytes(), type=ServiceAccount)
    if account != known:  # Validating an RSA key takes tens of milliseconds.
        _load_private_key(account)
    return account


class FcmTransport:
    """Sends with one service account."""

    def __init__(
        self,
        context: PushContext,
        client: PushHttpClient,
        account: ServiceAccount,
        text: TextPolicy,
        url: str = FCM_URL,
    ) -> None:
        self._context = context
        self._client = client
        self._account = account
        self._text_policy: TextPolicy = text
        self._url = f"{url}/v1/projects/{account.project_id}/messages:send"
        self._token = ""
        self._token_expires_at = 0.0
        self._refresh_lock = asyncio.Lock()

    async def send(self, device: Device, notification: Notification) -> DeliveryResult:
        """Send a notification to one device."""
        response = await self._post(device, notification)
        if isinstance(response, PushServiceResponse) and response.status == 401:
            # Google revoked the access token early.
            response = await self._post(device, notification)
        return response if isinstance(response, DeliveryResult) else _interpret_response(response)

    async def _post(
        self, device: Device, notification: Notification
    ) -> PushServiceResponse | DeliveryResult:
        problem = await self._refresh_token()
        if problem is not None:
            return problem
        token = self._token
        response = await self._client.post(
            device, self._url, lambda: self._build_request(device, notification, token)
        )
        if (
            isinstance(response, PushServiceResponse)
            and response.status == 401
            and self._token == token
        ):
            self._token_expires_at = 0.0
        return response

    def _build_request(
        self, device: Device, notification: Notification, token: str
    ) -> tuple[Mapping[str, str], bytes]:
        message = {
            "token": device.address,
            "data": build_fcm_data(notification, text=self._text_policy == "always"),
            "android": {
                "priority": "HIGH" if notification.is_urgent else "NORMAL",
                # A device keeps at most four collapse keys, so use kinds, not channels.
                "collapse_key": "call" if notification.kind == "call" else "chat",
                "ttl": "60s" if notification.kind == "call" else "86400s",
            },
        }
        headers = {"Authorization": f"Bearer {token}", "Content-Type": "application/json"}
        return headers, encode({"message": message})

    async def _refresh_token(self) -> DeliveryResult | None:
        """Fetch an access token if needed. Return the failure, or None on success."""
        async with self._refresh_lock:
            wall = self._context.clock.wall()
            if self._token_expires_at > wall:
                return None
            form = urlencode(
                {"grant_type": GRANT_TYPE, "assertion": _sign_assertion(self._account, int(wall))}
            )
            headers = {"Content-Type": "application/x-www-form-urlencoded"}
            response = await self._client.post(
                None, self._account.token_uri, lambda: (headers, form.encode())
            )
            if isinstance(response, DeliveryResult):
                return response
            if response.is_throttled:
                return _interpret_response(response)
            try:
                token = msgspec.json.decode(response.body, type=_Token)
            except msgspec.DecodeError:
                reason = DELIVERY_ERRORS["account_refused"].format(detail=response.status)
                return DeliveryResult(result="refused", reason=reason, remedy=_CHECK_ACCOUNT)
            self._token, self._token_expires_at = (
                token.access_token,
                wall + token.expires_in - TOKEN_REFRESH_MARGIN_S,
            )
            return None


def build_fcm_data(notification: Notification, *, text: bool) -> dict[str, str]:
    """Build an FCM data payload. Google can read it, so names and text are opt-in.

    Without the text, apps fetch the message by ID.
    """
    data = {
        "kind": notification.device_kind,
        "tag": notification.tag,
        "path": notification.path,
        "at": str(notification.at_ms),
        "badge": str(notification.badge),
        "silent": "1" if notification.silent else "0",
    }
    ids = {"guild_id": notification.guild_id, "channel_id": notification.channel_id}
    ids["message_id"] = notification.message_id
    data |= {name: str(id) for name, id in ids.items() if id}
    if text:
        data |= {
            "title": truncate(notification.title, MAX_TITLE_LENGTH),
            "icon": notification.icon,
            "body": "",
        }
        free = MAX_DATA_BYTES - sum(len(part.encode()) for item in data.items() for part in item)
        data["body"] = notification.body.encode()[: max(0, free)].decode(errors="ignore")
    return data


def _interpret_response(response: PushServiceResponse) -> DeliveryResult:
    """Convert an FCM response to a delivery result."""
    if response.status == 200:
        return DeliveryResult(result="sent")
    try:
        error = msgspec.json.decode(response.body, type=_ErrorResponse).error
    except msgspec.DecodeError:
        error = _Error()
    codes = {detail.error_code for detail in error.details}
    fields = [violation.field for detail in error.details for violation in detail.violations]
    if "UNREGISTERED" in codes or "message.token" in fields:
        return DeliveryResult(result="gone", reason=DELIVERY_ERRORS["app_removed"])
    if response.status == 429:
        reason = DELIVERY_ERRORS["google_limit"]
        return DeliveryResult(
            result="later", wait_s=max(response.wait_s, QUOTA_WAIT_S), reason=reason
        )
    if "SENDER_ID_MISMATCH" in codes:
        return DeliveryResult(result="refused", reason=DELIVERY_ERRORS["other_project"])
    detail = ", ".join(sorted(filter(None, {error.status, *codes, *fields}))) or response.status
    remedy = _CHECK_ACCOUNT if response.status in (401, 403, 404) else ""
    return DeliveryResult(
        result="refused",
        reason=DELIVERY_ERRORS["google_refused"].format(detail=detail),
        remedy=remedy,
    )


def _sign_assertion(account: ServiceAccount, wall: int) -> str:
    """Return the signed JWT assertion for requesting an access token (RFC 7523)."""
    from joserfc import jwk, jwt  # Few servers need it, and the import is slow.

    claims = {
        "iss": account.client_email,
        "scope": OAUTH_SCOPE,
        "aud": account.token_uri,
        "iat": wall,
        "exp": wall + ASSERTION_TTL_S,
    }
    key = jwk.RSAKey.import_key(_load_private_key(account))
    return jwt.encode({"alg": "RS256"}, claims, key)


def _load_private_key(account: ServiceAccount) -> "RSAPrivateKey":
    from cryptography.hazmat.primitives.asymmetric.rsa import RSAPrivateKey
    from cryptography.hazmat.primitives.serialization import load_pem_private_key

    key = load_pem_private_key(account.private_key.encode(), None)
    if not isinstance(key, RSAPrivateKey):
        raise ValueError("the private key is not an RSA key")
    return key
