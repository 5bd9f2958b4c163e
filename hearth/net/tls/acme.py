"""An ACME client (RFC 8555) for domains and IP addresses (8738), with renewal windows (9773)."""

import asyncio
import base64
import json
import time
from collections.abc import Mapping, Sequence
from datetime import datetime
from typing import NamedTuple, TypeVar

import aiohttp
import msgspec
from cryptography import x509
from cryptography.hazmat.primitives import hashes, serialization
from msgspec import Struct

from hearth.core.retry import parse_retry_after
from hearth.net.tls import x509_util
from hearth.net.tls.challenges import AcmeChallenge, ChallengePublisher
from hearth.util.hosts import parse_ip

T = TypeVar("T")

SHORT_LIVED_PROFILE = "shortlived"
"""The profile that Let's Encrypt requires for IP addresses. Its certificates last six days."""

MAX_NONCE_ATTEMPTS = 20
"""Maximum attempts of a request that fails with badNonce."""

MAX_RESPONSE_BYTES = 1 << 20

MIN_POLL_INTERVAL_S, MAX_POLL_INTERVAL_S = 0.2, 10.0
"""Backoff bounds for polling an order."""

_ERROR_PREFIX = "urn:ietf:params:acme:error:"


class AcmeError(Exception):
    """The CA issued no certificate. `kind` is the ACME error type, if any."""

    def __init__(self, text: str, kind: str = "", wait_s: float = 0.0) -> None:
        # The text is untrusted, and ends up in terminals and emails.
        printable = "".join(char if char.isprintable() else " " for char in text[:600])
        super().__init__(" ".join(printable.split()))
        self.kind = kind.removeprefix(_ERROR_PREFIX)
        self.wait_s = wait_s


class ChallengeError(AcmeError):
    """The CA could not validate a challenge."""


class _Problem(Struct):
    type: str = ""
    detail: str = ""


class _Meta(Struct):
    profiles: dict[str, str] = {}


class _Directory(Struct, rename="camel"):
    new_nonce: str
    new_account: str
    new_order: str
    renewal_info: str | None = None
    meta: _Meta = msgspec.field(default_factory=_Meta)


class _Order(Struct):
    status: str
    authorizations: list[str] = []
    finalize: str = ""
    certificate: str = ""
    error: _Problem | None = None


class _Challenge(Struct):
    type: str
    url: str
    token: str = ""
    error: _Problem | None = None


class _Identifier(Struct):
    value: str


class _Authorization(Struct):
    status: str
    identifier: _Identifier
    challenges: list[_Challenge] = []


class _Window(Struct):
    start: datetime
    end: datetime


class _RenewalInfo(Struct, rename="camel"):
    suggested_window: _Window


class _Response(NamedTuple):
    status: int
    headers: Mapping[str, str]
    body: bytes

    def decode(self, kind: type[T]) -> T:
        """Decode the body as `kind`. Raises `AcmeError` for an error or a malformed response."""
        self.raise_for_status()
        try:
            return msgspec.json.decode(self.body, type=kind)
        except ValueError:
            raise AcmeError("its response is not ACME") from None

    def raise_for_status(self) -> None:
        """Raise `AcmeError` if this is an error."""
        if self.status < 300:
            return
        try:
            problem = msgspec.json.decode(self.body, type=_Problem)
        except ValueError:
            problem = _Problem()
        raise AcmeError(problem.detail or f"status {self.status}", problem.type, self.wait_s)

    @property
    def wait_s(self) -> float:
        """The Retry-After header in seconds."""
        return parse_retry_after(self.headers.get("Retry-After"), time.time())


class AcmeClient:
    """One account at one CA. All methods raise `AcmeError` and the errors of aiohttp."""

    def __init__(
        self, http: aiohttp.ClientSession, directory: str, key: x509_util.PrivateKey
    ) -> None:
        from joserfc.jwk import ECKey  # The import is slow, and a local CA doesn't need it.

        self._http = http
        self._url = directory
        self._key = ECKey.import_key(key)
        self._cached_directory: _Directory | None = None
        self._account: str | None = None
        self._nonce: str | None = None

    async def order_certificate(
        self,
        hosts: Sequence[str],
        kind: str,
        challenges: ChallengePublisher,
        old: x509.Certificate | None,
    ) -> tuple[bytes, bytes]:
        """Return a chain of certificates and its key in PEM. `kind` is the type of challenge."""
        order, url = await self._create_order(hosts, old)
        for authorization in order.authorizations:
            await self._authorize(authorization, kind, challenges)
        key = x509_util.generate_key()
        request = (
            x509.CertificateSigningRequestBuilder(x509.Name([]))
            .add_extension(x509_util.alternative_names(hosts), critical=True)
            .sign(key, hashes.SHA256())
            .public_bytes(serialization.Encoding.DER)
        )
        order = (await self._poll(url)).decode(_Order)
        if order.status == "ready":
            (await self._post(order.finalize, {"csr": _base64(request)})).raise_for_status()
            order = (await self._poll(url)).decode(_Order)
        if order.status != "valid":
            problem = order.error or _Problem(detail=f"the order is {order.status}")
            raise AcmeError(problem.detail, problem.type)
        response = await self._post(order.certificate, None)
        response.raise_for_status()
        try:
            chain = x509.load_pem_x509_certificates(response.body)
        except ValueError:
            raise AcmeError("its certificate cannot be read") from None
        if chain[0].public_key() != key.public_key() or {
            *x509_util.certificate_hosts(chain[0])
        } != {*hosts}:
            raise AcmeError("its certificate is for another key or other names")
        return b"".join(map(x509_util.certificate_pem, chain)), x509_util.key_pem(key)

    async def get_renewal_window(self, certificate: x509.Certificate) -> tuple[float, float] | None:
        """Return the CA's suggested renewal window in Unix time, if it offers one."""
        base, name = (await self._get_directory()).renewal_info, _certificate_id(certificate)
        if base is None or name is None:
            return None
        response = await self._send("GET", f"{base.rstrip('/')}/{name}")
        window = response.decode(_RenewalInfo).suggested_window
        start, end = window.start.timestamp(), window.end.timestamp()
        return (start, end) if start <= end else None

    async def _create_order(
        self, hosts: Sequence[str], old: x509.Certificate | None
    ) -> tuple[_Order, str]:
        directory = await self._get_directory()
        if self._account is None:
            # The CA returns the existing account if it knows the key.
            response = await self._post(directory.new_account, {"termsOfServiceAgreed": True})
            self._account = _location(response)
        kinds = ["dns" if parse_ip(host) is None else "ip" for host in hosts]
        payload: dict[str, object] = {
            "identifiers": [{"type": k, "value": v} for k, v in zip(kinds, hosts, strict=True)]
        }
        if "ip" in kinds and SHORT_LIVED_PROFILE in directory.meta.profiles:
            payload["profile"] = SHORT_LIVED_PROFILE
        response = None
        if old is not None and directory.renewal_info and (name := _certificate_id(old)):
            # A replacement order is exempt from rate limits, but is allowed only once per
            # certificate.
            response = await self._post(directory.new_order, {**payload, "replaces": name})
        if response is None or response.status >= 300:
            response = await self._post(directory.new_order, payload)
        return response.decode(_Order), _location(response)

    async def _authorize(self, url: str, kind: str, challenges: ChallengePublisher) -> None:
        authorization = (await self._post(url, None)).decode(_Authorization)
        if authorization.status == "valid":
            return
        challenge = next(
            (challenge for challenge in authorization.challenges if challenge.type == kind), None
        )
        if challenge is None:
            raise ChallengeError(f"it does not offer {kind}")
        key_authorization = f"{challenge.token}.{self._key.thumbprint()}"
        pending = AcmeChallenge(
            kind, authorization.identifier.value, challenge.token, key_authorization
        )
        async with challenges.published(pending):
            (await self._post(challenge.url, {})).raise_for_status()
            authorization = (await self._poll(url)).decode(_Authorization)
        if authorization.status != "valid":
            errors = (
                challenge.error
                for challenge in authorization.challenges
                if challenge.error is not None
            )
            problem = next(errors, _Problem(detail=f"the authorization is {authorization.status}"))
            raise ChallengeError(problem.detail, problem.type)

    async def _poll(self, url: str) -> _Response:
        """Poll an order or an authorization until it is no longer pending."""
        delay_s = MIN_POLL_INTERVAL_S
        while True:
            await asyncio.sleep(delay_s)
            response = await self._post(url, None)
            if response.decode(_Order).status not in ("pending", "processing"):
                return response
            delay_s = min(max(response.wait_s, 2 * delay_s), MAX_POLL_INTERVAL_S)

    async def _get_directory(self) -> _Directory:
        if self._cached_directory is None:
            self._cached_directory = (await self._send("GET", self._url)).decode(_Directory)
        return self._cached_directory

    async def _post(self, url: str, payload: object | None) -> _Response:
        """Send a signed request. Without a payload, this is a POST-as-GET."""
        for _ in range(MAX_NONCE_ATTEMPTS):
            if self._nonce is None:
                (
                    await self._send("HEAD", (await self._get_directory()).new_nonce)
                ).raise_for_status()
            response = await self._send("POST", url, self._sign(url, payload))
            if response.status < 300 or f"{_ERROR_PREFIX}badNonce".encode() not in response.body:
                return response
        raise AcmeError("it refuses its own nonces")

    def _sign(self, url: str, payload: object | None) -> bytes:
        from joserfc import jws

        header: dict[str, object] = {"alg": "ES256", "nonce": self._nonce, "url": url}
        self._nonce = None
        if self._account is None:
            header["jwk"] = self._key.as_dict(private=False)
        else:
            header["kid"] = self._account
        body = b"" if payload is None else _json(payload)
        # The library doesn't know ACME's headers, "nonce" and "url".
        registry = jws.JWSRegistry(strict_check_header=False)
        return _json(jws.serialize_json({"protected": header}, body, self._key, registry=registry))

    async def _send(self, method: str, url: str, data: bytes | None = None) -> _Response:
        if not url.startswith("https://"):
            raise AcmeError("it names a URL without HTTPS")
        headers = {} if data is None else {"Content-Type": "application/jose+json"}
        async with self._http.request(
            method, url, data=data, headers=headers, allow_redirects=False
        ) as response:
            body = b""
            async for chunk in response.content.iter_any():
                body += chunk
                if len(body) > MAX_RESPONSE_BYTES:
                    raise AcmeError("its response is too long")
        self._nonce = response.headers.get("Replay-Nonce", self._nonce)
        return _Response(response.status, response.headers, body)


def _location(response: _Response) -> str:
    response.raise_for_status()
    if "Location" not in response.headers:
        raise AcmeError("its response is not ACME")
    return response.headers["Location"]


def _certificate_id(certificate: x509.Certificate) -> str | None:
    """Return a certificate's renewal information ID (RFC 9773, 4.1)."""
    try:
        issuer = certificate.extensions.get_extension_for_class(x509.AuthorityKeyIdentifier)
    except x509.ExtensionNotFound:
        return None
    serial = certificate.serial_number
    number = serial.to_bytes(serial.bit_length() // 8 + 1)
    return f"{_base64(issuer.value.key_identifier or b'')}.{_base64(number)}"


def _json(value: object) -> bytes:
    return json.dumps(value, separators=(",", ":")).encode()


def _base64(data: bytes) -> str:
    return base64.urlsafe_b64encode(data).rstrip(b"=").decode()
