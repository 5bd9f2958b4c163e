"""Certificate issuers for `tls.names`: an ACME CA, or the local CA."""

import asyncio
import logging
import os
import ssl
from collections.abc import AsyncGenerator, Callable
from contextlib import asynccontextmanager
from urllib.parse import urlsplit

import aiohttp
from cryptography import x509

from hearth import __version__
from hearth.config import Config
from hearth.core.ports.clock import Clock
from hearth.net.outbound.policy import follow_no_proxy
from hearth.net.rest.trust_page import CA_FILE
from hearth.net.tls import x509_util
from hearth.net.tls.acme import AcmeClient, AcmeError, ChallengeError
from hearth.net.tls.certificate import CertificateError
from hearth.net.tls.challenges import HTTP_01, TLS_ALPN_01, ChallengePublisher
from hearth.net.tls.local_ca import LocalCa, format_fingerprint
from hearth.net.tls.validity import Validity
from hearth.store.filesystem import read_or_empty
from hearth.util.atomic_write import write_atomically

logger = logging.getLogger(__name__)

ACCOUNT_KEY_FILE = "tls/account.key"
"""File in the data directory with the key of the ACME account."""

REQUEST_TIMEOUT_S, ORDER_TIMEOUT_S = 30.0, 300.0
"""Timeouts for one request and for a whole order."""


class IssuanceError(Exception):
    """No certificate was issued. `remedy` says what the operator can do."""

    def __init__(
        self, text: str, remedy: str, *, validation: bool = False, wait_s: float = 0.0
    ) -> None:
        super().__init__(text)
        self.remedy, self.validation, self.wait_s = remedy, validation, wait_s


class LocalIssuer:
    """Issues from the local CA, which is created on first use. Raises `CertificateError`."""

    def __init__(self, config: Config, clock: Clock) -> None:
        self.hosts = config.tls.hosts
        self._clock = clock
        self._file = config.server.data / CA_FILE
        self._authority = LocalCa.read(self._file) or LocalCa.create(self._file, self.hosts[0])
        logger.info("own authority fingerprint=%s", self.name)

    @property
    def name(self) -> str:
        """The CA's fingerprint."""
        return format_fingerprint(self._authority.certificate)

    def is_usable(self, certificate: x509.Certificate) -> bool:
        """Return False if a wrong clock has dated the certificate or the CA."""
        wall = self._clock.wall()
        root = Validity.of(self._authority.certificate)
        return not Validity.of(certificate).is_postdated(wall) and not root.excludes(wall)

    async def issue(self, old: x509.Certificate | None) -> tuple[bytes, bytes]:
        """Return a new certificate and its key. Raises `IssuanceError` and OSError."""
        wall = self._clock.wall()
        # The operator may have replaced a CA that has expired.
        if Validity.of(self._authority.certificate).excludes(wall):
            self._authority = self._read_again()
        await asyncio.to_thread(self._authority.renew_if_invalid, self._file, wall)
        root = Validity.of(self._authority.certificate)
        if root.excludes(wall):
            text = root.describe_problem(wall, f"The certificate authority {self._file}")
            raise IssuanceError(text or "", "Check the clock, or replace the authority's files.")
        return self._authority.issue(self.hosts)

    async def window(self, certificate: x509.Certificate) -> tuple[float, float] | None:
        """Return None: the local CA suggests no renewal window."""
        return None

    def _read_again(self) -> LocalCa:
        try:
            return LocalCa.read(self._file) or LocalCa.create(self._file, self.hosts[0])
        except CertificateError as error:
            raise IssuanceError(str(error), "Hearth keeps trying.") from None


class AcmeIssuer:
    """The CA of `acme_directory`. HTTP-01 is used only while the server `has_http`."""

    def __init__(
        self, config: Config, challenges: ChallengePublisher, *, has_http: Callable[[], bool]
    ) -> None:
        self.name = config.tls.acme_directory
        self._host = urlsplit(self.name).hostname
        self._config = config
        self._challenges = challenges
        self._has_http = has_http
        self._challenge_types = [TLS_ALPN_01, HTTP_01]
        """The types of challenges, beginning with the one that worked last."""

    def is_usable(self, certificate: x509.Certificate) -> bool:
        """Return True: the CA has dated it, so a start in the future means that we are behind."""
        return True

    async def issue(self, old: x509.Certificate | None) -> tuple[bytes, bytes]:
        """Return a new chain of certificates and its key. Raises `IssuanceError`."""
        hosts = self._config.tls.names
        errors: dict[str, ChallengeError] = {}
        async with self._open_client() as acme:
            for kind in self._challenge_types:
                if kind == HTTP_01 and not self._has_http():
                    continue
                try:
                    issued = await acme.order_certificate(hosts, kind, self._challenges, old)
                except ChallengeError as error:
                    errors[kind] = error
                else:
                    self._challenge_types.sort(key=lambda candidate: candidate != kind)
                    logger.info("certificate issued challenge=%s", kind)
                    return issued
        details = "; ".join(dict.fromkeys(map(str, errors.values())))
        raise IssuanceError(
            f"The certificate authority {self._host} could not verify this server: {details}.",
            f"Check that {', '.join(hosts)} resolves to this machine, including any IPv6 address."
            " Open TCP port 443 or 80 in the firewall and the router.",
            validation=True,
        )

    async def window(self, certificate: x509.Certificate) -> tuple[float, float] | None:
        """Return the CA's suggested renewal window, if any. Raises `IssuanceError`."""
        async with self._open_client() as acme:
            return await acme.get_renewal_window(certificate)

    @asynccontextmanager
    async def _open_client(self) -> AsyncGenerator[AcmeClient]:
        """Return the client, and turn its errors into `IssuanceError`."""
        key, trust = await asyncio.to_thread(self._load_credentials)
        try:
            async with (
                asyncio.timeout(ORDER_TIMEOUT_S),
                aiohttp.ClientSession(
                    connector=aiohttp.TCPConnector(ssl=trust),
                    headers={"User-Agent": f"hearth/{__version__}"},
                    timeout=aiohttp.ClientTimeout(total=REQUEST_TIMEOUT_S),
                    proxy=self._config.outside.proxy,
                    middlewares=(follow_no_proxy,),
                ) as http,
            ):
                yield AcmeClient(http, self.name, key)
        except AcmeError as error:
            remedy = "Check tls.names and tls.acme_directory."
            if error.kind in ("rateLimited", "serverInternal") or error.wait_s:
                remedy = "Hearth will retry as soon as the certificate authority allows it."
            text = f"The certificate authority {self._host} refused: {str(error).rstrip('.')}."
            raise IssuanceError(text, remedy, wait_s=error.wait_s) from None
        except (aiohttp.ClientHttpProxyError, aiohttp.ClientProxyConnectionError):
            raise IssuanceError(
                f"The certificate authority {self._host} cannot be reached through the proxy.",
                "Check outside.proxy. Let the proxy connect to this host, or add it to NO_PROXY.",
            ) from None
        except (aiohttp.ClientError, TimeoutError) as error:
            raise IssuanceError(
                f"The certificate authority {self._host} cannot be reached:"
                f" {_describe_error(error)}.",
                "Check that this machine can connect to the internet, and that its clock is"
                " correct.",
            ) from None

    def _load_credentials(self) -> tuple[x509_util.PrivateKey, ssl.SSLContext]:
        """Return the account key, and the TLS context that verifies the ACME server."""
        root, file = self._config.tls.acme_root, self._config.server.data / ACCOUNT_KEY_FILE
        try:
            trust = ssl.create_default_context(cafile=root)
        except OSError:
            text = f"{root} cannot be read as a certificate."
            raise IssuanceError(text, "Check tls.acme_root.") from None
        try:
            return x509_util.read_key(read_or_empty(file)), trust
        except ValueError:
            # A new account is as good as the lost one.
            key = x509_util.generate_key()
            write_atomically(file, x509_util.key_pem(key), make_dir=True)
            return key, trust


def _describe_error(error: Exception) -> str:
    """Return why a connection failed, in a few words."""
    if isinstance(error, aiohttp.ClientSSLError):
        return "its certificate is not trusted"
    if isinstance(error, aiohttp.ClientConnectorDNSError):
        return "its host name did not resolve"
    if isinstance(error, OSError) and error.errno:
        return os.strerror(error.errno).lower()
    return "no answer in time" if isinstance(error, TimeoutError) else "the connection was lost"
