"""Firebase Cloud Messaging, HTTP v1, for Android apps that register a token of Google's service."""

import asyncio
import base64
from collections.abc import Mapping
from pathlib import Path
from typing import TYPE_CHECKING
from urllib.parse import urlencode

import msgspec
from msgspec import Struct

from hearth.core.ports.ways import Device, Notice, Sent
from hearth.core.push_faults import FAULTS
from hearth.core.text.unicode import truncate
from hearth.core.wire import encode
from hearth.net.outside.notification_text import TITLE_CHARS, TextRule
from hearth.net.outside.services import Answer, Place, Services

if TYPE_CHECKING:
    from cryptography.hazmat.primitives.asymmetric.rsa import RSAPrivateKey

GOOGLE = "https://fcm.googleapis.com"
SCOPE = "https://www.googleapis.com/auth/firebase.messaging"
GRANT = "urn:ietf:params:oauth:grant-type:jwt-bearer"

SIGNED_S = 3600
"""How long a signed request for an access token is valid. Google accepts one hour at most."""

EARLY_S = 300
"""How long before its end an access token is replaced."""

DATA_BYTES = 4096
"""Maximum length of all keys and values of one message."""

QUOTA_WAIT_S = 60.0
"""Google's shortest wait after too many messages."""

_CHECK_ACCOUNT = (
    "Check fcm_account in section [push] and the clock. The project must have the Firebase Cloud"
    " Messaging API turned on, and the account must be allowed to use it."
)


class Account(Struct, frozen=True, kw_only=True):
    """The parts of a service account's file that are needed."""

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


class _Refusal(Struct):
    error: _Error


def read_account(file: Path) -> Account:
    """Return the service account in a file. Raises OSError, and ValueError for other content."""
    account = msgspec.json.decode(file.read_bytes(), type=Account)
    _private_key(account)
    return account


class Fcm:
    """Sends with one service account."""

    def __init__(
        self, place: Place, services: Services, account: Account, text: TextRule, url: str = GOOGLE
    ) -> None:
        self._place = place
        self._services = services
        self._account = account
        self._text: TextRule = text
        self._url = f"{url}/v1/projects/{account.project_id}/messages:send"
        self._token = ""
        self._until = 0.0
        self._renewing = asyncio.Lock()

    async def send(self, device: Device, notice: Notice) -> Sent:
        """Send a notification to one device."""
        answer = await self._post(device, notice)
        if isinstance(answer, Answer) and answer.status == 401:
            # Google has ended the access token early.
            answer = await self._post(device, notice)
        return answer if isinstance(answer, Sent) else _meaning(answer)

    async def _post(self, device: Device, notice: Notice) -> Answer | Sent:
        problem = await self._renew()
        if problem is not None:
            return problem
        token = self._token
        answer = await self._services.post(
            device, self._url, lambda: self._request(device, notice, token)
        )
        if isinstance(answer, Answer) and answer.status == 401 and self._token == token:
            self._until = 0.0
        return answer

    def _request(
        self, device: Device, notice: Notice, token: str
    ) -> tuple[Mapping[str, str], bytes]:
        message = {
            "token": device.address,
            "data": data_of(notice, text=self._text == "always"),
            "android": {
                "priority": "HIGH" if notice.urgent else "NORMAL",
                # A device keeps at most four of these, so they name kinds and not channels.
                "collapse_key": "call" if notice.kind == "call" else "chat",
                "ttl": "60s" if notice.kind == "call" else "86400s",
            },
        }
        headers = {"Authorization": f"Bearer {token}", "Content-Type": "application/json"}
        return headers, encode({"message": message})

    async def _renew(self) -> Sent | None:
        """Get an access token if there is none. Return the problem, if there is one."""
        async with self._renewing:
            wall = self._place.clock.wall()
            if self._until > wall:
                return None
            form = urlencode({"grant_type": GRANT, "assertion": _signed(self._account, int(wall))})
            headers = {"Content-Type": "application/x-www-form-urlencoded"}
            answer = await self._services.post(
                None, self._account.token_uri, lambda: (headers, form.encode())
            )
            if isinstance(answer, Sent):
                return answer
            if answer.throttled:
                return _meaning(answer)
            try:
                got = msgspec.json.decode(answer.body, type=_Token)
            except msgspec.DecodeError:
                reason = FAULTS["account_refused"].format(detail=answer.status)
                return Sent(result="refused", reason=reason, remedy=_CHECK_ACCOUNT)
            self._token, self._until = got.access_token, wall + got.expires_in - EARLY_S
            return None


def data_of(notice: Notice, *, text: bool) -> dict[str, str]:
    """Return the data of a message. Google can read it, so it has names and text only if allowed.

    Apps without the text fetch the message by its ID.
    """
    data = {
        "kind": notice.kind,
        "tag": notice.tag,
        "path": notice.path,
        "at": str(notice.at_ms),
        "badge": str(notice.badge),
        "silent": "1" if notice.silent else "0",
    }
    ids = {"guild_id": notice.guild_id, "channel_id": notice.channel_id}
    ids["message_id"] = notice.message_id
    data |= {name: str(id) for name, id in ids.items() if id}
    if text:
        data |= {"title": truncate(notice.title, TITLE_CHARS), "icon": notice.icon, "body": ""}
        free = DATA_BYTES - sum(len(part.encode()) for item in data.items() for part in item)
        data["body"] = notice.body.encode()[: max(0, free)].decode(errors="ignore")
    return data


def _meaning(answer: Answer) -> Sent:
    """Return what Google's answer means for the device."""
    if answer.status == 200:
        return Sent(result="sent")
    try:
        error = msgspec.json.decode(answer.body, type=_Refusal).error
    except msgspec.DecodeError:
        error = _Error()
    codes = {each.error_code for each in error.details}
    fields = [each.field for detail in error.details for each in detail.violations]
    if "UNREGISTERED" in codes or "message.token" in fields:
        return Sent(result="gone", reason=FAULTS["app_removed"])
    if answer.status == 429:
        reason = FAULTS["google_limit"]
        return Sent(result="later", wait_s=max(answer.wait_s, QUOTA_WAIT_S), reason=reason)
    if "SENDER_ID_MISMATCH" in codes:
        return Sent(result="refused", reason=FAULTS["other_project"])
    said = ", ".join(sorted(filter(None, {error.status, *codes, *fields}))) or answer.status
    remedy = _CHECK_ACCOUNT if answer.status in (401, 403, 404) else ""
    return Sent(
        result="refused", reason=FAULTS["google_refused"].format(detail=said), remedy=remedy
    )


def _signed(account: Account, wall: int) -> str:
    """Return the signed request for an access token (RFC 7523)."""
    from cryptography.hazmat.primitives.asymmetric.padding import PKCS1v15
    from cryptography.hazmat.primitives.hashes import SHA256

    claims = {
        "iss": account.client_email,
        "scope": SCOPE,
        "aud": account.token_uri,
        "iat": wall,
        "exp": wall + SIGNED_S,
    }
    said = b".".join(_base64(encode(part)) for part in ({"alg": "RS256", "typ": "JWT"}, claims))
    signature = _private_key(account).sign(said, PKCS1v15(), SHA256())
    return (said + b"." + _base64(signature)).decode()


def _private_key(account: Account) -> "RSAPrivateKey":
    from cryptography.hazmat.primitives.asymmetric.rsa import RSAPrivateKey
    from cryptography.hazmat.primitives.serialization import load_pem_private_key

    key = load_pem_private_key(account.private_key.encode(), None)
    if not isinstance(key, RSAPrivateKey):
        raise ValueError("the private key is not an RSA key")
    return key


def _base64(data: bytes) -> bytes:
    return base64.urlsafe_b64encode(data).rstrip(b"=")
