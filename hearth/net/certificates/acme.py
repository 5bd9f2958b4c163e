"""An ACME client (RFC 8555) for domains and IP addresses (8738), with renewal windows (9773)."""

import asyncio
import base64
import hashlib
import json
import time
from collections.abc import Mapping, Sequence
from datetime import datetime
from typing import NamedTuple, TypeVar

import aiohttp
import msgspec
from cryptography import x509
from cryptography.hazmat.primitives import hashes, serialization
from cryptography.hazmat.primitives.asymmetric import ec, utils
from msgspec import Struct

from hearth.core.retry import parse_retry_after
from hearth.edge.hosts import address_of
from hearth.net.certificates import parts
from hearth.net.certificates.challenges import Challenge, Publisher

T = TypeVar("T")

SHORT_LIVED = "shortlived"
"""The profile that Let's Encrypt requires for IP addresses. Its certificates last six days."""

NONCES = 20
"""Maximum tries of a request whose nonce the authority refuses."""

REPLY_BYTES = 1 << 20
"""Maximum size of a reply."""

FIRST_POLL_S, LAST_POLL_S = 0.2, 10.0
"""Shortest and longest pause between two questions about an order."""

_ERRORS = "urn:ietf:params:acme:error:"


class AcmeFailed(Exception):
    """The authority gave no certificate. `kind` is its name for the error, if it has one."""

    def __init__(self, text: str, kind: str = "", wait_s: float = 0.0) -> None:
        # The text comes from outside, and goes to terminals and mail.
        shown = "".join(each if each.isprintable() else " " for each in text[:600])
        super().__init__(" ".join(shown.split()))
        self.kind = kind.removeprefix(_ERRORS)
        self.wait_s = wait_s


class NotValidated(AcmeFailed):
    """The authority did not find the answer to its challenge."""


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


class _Reply(NamedTuple):
    status: int
    headers: Mapping[str, str]
    body: bytes

    def read(self, kind: type[T]) -> T:
        """Return the body as a type. Raises AcmeFailed if it is an error, or something else."""
        self.check()
        try:
            return msgspec.json.decode(self.body, type=kind)
        except ValueError:
            raise AcmeFailed("its reply is not ACME") from None

    def check(self) -> None:
        """Raise AcmeFailed if this is an error."""
        if self.status < 300:
            return
        try:
            problem = msgspec.json.decode(self.body, type=_Problem)
        except ValueError:
            problem = _Problem()
        raise AcmeFailed(problem.detail or f"status {self.status}", problem.type, self.wait_s)

    @property
    def wait_s(self) -> float:
        """The time of Retry-After, which is a number of seconds or a date."""
        return parse_retry_after(self.headers.get("Retry-After"), time.time())


class Acme:
    """One account at one authority. All methods raise AcmeFailed and the errors of aiohttp."""

    def __init__(self, http: aiohttp.ClientSession, directory: str, key: parts.Key) -> None:
        self._http, self._url, self._key = http, directory, key
        point = key.public_key().public_numbers()
        x, y = _base64(point.x.to_bytes(32)), _base64(point.y.to_bytes(32))
        # The thumbprint needs these keys in this order (RFC 7638).
        self._jwk = {"crv": "P-256", "kty": "EC", "x": x, "y": y}
        self._thumbprint = _base64(hashlib.sha256(_json(self._jwk)).digest())
        self._known: _Directory | None = None
        self._account: str | None = None
        self._nonce: str | None = None

    async def certificate(
        self, hosts: Sequence[str], kind: str, challenges: Publisher, old: x509.Certificate | None
    ) -> tuple[bytes, bytes]:
        """Return a chain of certificates and its key in PEM. `kind` is the type of challenge."""
        order, url = await self._order(hosts, old)
        for each in order.authorizations:
            await self._authorize(each, kind, challenges)
        key = parts.new_key()
        request = (
            x509.CertificateSigningRequestBuilder(x509.Name([]))
            .add_extension(parts.alternative_names(hosts), critical=True)
            .sign(key, hashes.SHA256())
            .public_bytes(serialization.Encoding.DER)
        )
        order = (await self._settled(url)).read(_Order)
        if order.status == "ready":
            (await self._post(order.finalize, {"csr": _base64(request)})).check()
            order = (await self._settled(url)).read(_Order)
        if order.status != "valid":
            problem = order.error or _Problem(detail=f"the order is {order.status}")
            raise AcmeFailed(problem.detail, problem.type)
        reply = await self._post(order.certificate, None)
        reply.check()
        try:
            chain = x509.load_pem_x509_certificates(reply.body)
        except ValueError:
            raise AcmeFailed("its certificate cannot be read") from None
        if chain[0].public_key() != key.public_key() or {*parts.hosts_of(chain[0])} != {*hosts}:
            raise AcmeFailed("its certificate is for another key or other names")
        return b"".join(map(parts.certificate_pem, chain)), parts.key_pem(key)

    async def window(self, certificate: x509.Certificate) -> tuple[float, float] | None:
        """Return the Unix times between which the authority wants a renewal, if it tells them."""
        base, name = (await self._directory()).renewal_info, _name_of(certificate)
        if base is None or name is None:
            return None
        reply = await self._send("GET", f"{base.rstrip('/')}/{name}")
        window = reply.read(_RenewalInfo).suggested_window
        start, end = window.start.timestamp(), window.end.timestamp()
        return (start, end) if start <= end else None

    async def _order(
        self, hosts: Sequence[str], old: x509.Certificate | None
    ) -> tuple[_Order, str]:
        directory = await self._directory()
        if self._account is None:
            # The authority returns the existing account if it knows the key.
            reply = await self._post(directory.new_account, {"termsOfServiceAgreed": True})
            self._account = _location(reply)
        kinds = ["dns" if address_of(host) is None else "ip" for host in hosts]
        wish: dict[str, object] = {
            "identifiers": [{"type": k, "value": v} for k, v in zip(kinds, hosts, strict=True)]
        }
        if "ip" in kinds and SHORT_LIVED in directory.meta.profiles:
            wish["profile"] = SHORT_LIVED
        reply = None
        if old is not None and directory.renewal_info and (name := _name_of(old)):
            # Such a renewal is free of rate limits. It is refused if the certificate has had one.
            reply = await self._post(directory.new_order, {**wish, "replaces": name})
        if reply is None or reply.status >= 300:
            reply = await self._post(directory.new_order, wish)
        return reply.read(_Order), _location(reply)

    async def _authorize(self, url: str, kind: str, challenges: Publisher) -> None:
        found = (await self._post(url, None)).read(_Authorization)
        if found.status == "valid":
            return
        challenge = next((each for each in found.challenges if each.type == kind), None)
        if challenge is None:
            raise NotValidated(f"it does not offer {kind}")
        answer = f"{challenge.token}.{self._thumbprint}"
        asked = Challenge(kind, found.identifier.value, challenge.token, answer)
        async with challenges.published(asked):
            (await self._post(challenge.url, {})).check()
            found = (await self._settled(url)).read(_Authorization)
        if found.status != "valid":
            errors = (each.error for each in found.challenges if each.error is not None)
            problem = next(errors, _Problem(detail=f"the authorization is {found.status}"))
            raise NotValidated(problem.detail, problem.type)

    async def _settled(self, url: str) -> _Reply:
        """Return an order or an authorization once the authority has finished its work on it."""
        pause_s = FIRST_POLL_S
        while True:
            await asyncio.sleep(pause_s)
            reply = await self._post(url, None)
            if reply.read(_Order).status not in ("pending", "processing"):
                return reply
            pause_s = min(max(reply.wait_s, 2 * pause_s), LAST_POLL_S)

    async def _directory(self) -> _Directory:
        if self._known is None:
            self._known = (await self._send("GET", self._url)).read(_Directory)
        return self._known

    async def _post(self, url: str, payload: object | None) -> _Reply:
        """Send a signed request. Without a payload, it reads the object at `url`."""
        for _ in range(NONCES):
            if self._nonce is None:
                (await self._send("HEAD", (await self._directory()).new_nonce)).check()
            reply = await self._send("POST", url, self._signed(url, payload))
            if reply.status < 300 or f"{_ERRORS}badNonce".encode() not in reply.body:
                return reply
        raise AcmeFailed("it refuses its own nonces")

    def _signed(self, url: str, payload: object | None) -> bytes:
        signer = {"jwk": self._jwk} if self._account is None else {"kid": self._account}
        head = _base64(_json({"alg": "ES256", "nonce": self._nonce, "url": url, **signer}))
        self._nonce = None
        body = "" if payload is None else _base64(_json(payload))
        signature = self._key.sign(f"{head}.{body}".encode(), ec.ECDSA(hashes.SHA256()))
        r, s = utils.decode_dss_signature(signature)
        proof = _base64(r.to_bytes(32) + s.to_bytes(32))
        return _json({"protected": head, "payload": body, "signature": proof})

    async def _send(self, method: str, url: str, data: bytes | None = None) -> _Reply:
        if not url.startswith("https://"):
            raise AcmeFailed("it names an address without HTTPS")
        headers = {} if data is None else {"Content-Type": "application/jose+json"}
        async with self._http.request(
            method, url, data=data, headers=headers, allow_redirects=False
        ) as response:
            body = b""
            async for piece in response.content.iter_any():
                body += piece
                if len(body) > REPLY_BYTES:
                    raise AcmeFailed("its reply is too long")
        self._nonce = response.headers.get("Replay-Nonce", self._nonce)
        return _Reply(response.status, response.headers, body)


def _location(reply: _Reply) -> str:
    reply.check()
    if "Location" not in reply.headers:
        raise AcmeFailed("its reply is not ACME")
    return reply.headers["Location"]


def _name_of(certificate: x509.Certificate) -> str | None:
    """Return the name by which its authority knows a certificate (RFC 9773, 4.1)."""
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
