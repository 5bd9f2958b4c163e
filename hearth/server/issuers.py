"""The two sources of a certificate for `names`: an authority with ACME, and the server's own."""

import asyncio
import logging
import os
import ssl
from collections.abc import AsyncGenerator
from contextlib import asynccontextmanager
from urllib.parse import urlsplit

import aiohttp
from cryptography import x509

from hearth import __version__
from hearth.config import Config
from hearth.edge.whole_files import replace_file
from hearth.net.certificates import parts
from hearth.net.certificates.acme import Acme, AcmeFailed, NotValidated
from hearth.net.certificates.authority import Authority, fingerprint_of
from hearth.net.certificates.challenges import ALPN, HTTP, Publisher
from hearth.net.rest.trust import AUTHORITY

logger = logging.getLogger(__name__)

ACCOUNT = "tls/account.key"
"""File in the data directory with the key of the ACME account."""

REQUEST_S, ORDER_S = 30.0, 300.0
"""Time for one request to the authority, and for all requests of one try."""


class NotIssued(Exception):
    """No certificate came. The text says why, and `remedy` what the operator can do."""

    def __init__(
        self, text: str, remedy: str, *, validation: bool = False, wait_s: float = 0.0
    ) -> None:
        super().__init__(text)
        self.remedy, self.validation, self.wait_s = remedy, validation, wait_s


class OwnIssuer:
    """The authority of this server, which is created at its first use. Raises BadCertificate."""

    def __init__(self, config: Config) -> None:
        self.hosts = config.tls.hosts
        file = config.server.data / AUTHORITY
        self._authority = Authority.read(file) or Authority.create(file, self.hosts[0])
        self.name = fingerprint_of(self._authority.certificate)
        logger.info("own authority fingerprint=%s", self.name)

    async def issue(self, old: x509.Certificate | None) -> tuple[bytes, bytes]:
        """Return a new certificate and its key."""
        return self._authority.issue(self.hosts)

    async def window(self, certificate: x509.Certificate) -> tuple[float, float] | None:
        """Return None: this authority has no wish for the time of a renewal."""
        return None


class AcmeIssuer:
    """The authority of `acme_directory`. HTTP-01 is used only if the server `has_http`."""

    def __init__(self, config: Config, challenges: Publisher, *, has_http: bool) -> None:
        self.name = config.tls.acme_directory
        self._host = urlsplit(self.name).hostname
        self._config = config
        self._challenges = challenges
        self._kinds = [ALPN, HTTP] if has_http else [ALPN]
        """The types of challenges, beginning with the one that worked last."""

    async def issue(self, old: x509.Certificate | None) -> tuple[bytes, bytes]:
        """Return a new chain of certificates and its key. Raises NotIssued."""
        hosts = self._config.tls.names
        errors: dict[str, NotValidated] = {}
        async with self._account() as acme:
            for kind in self._kinds:
                try:
                    issued = await acme.certificate(hosts, kind, self._challenges, old)
                except NotValidated as error:
                    errors[kind] = error
                else:
                    self._kinds.sort(key=lambda each: each != kind)
                    logger.info("certificate issued challenge=%s", kind)
                    return issued
        said = "; ".join(dict.fromkeys(map(str, errors.values())))
        raise NotIssued(
            f"The authority {self._host} could not verify this server: {said}.",
            f"Check that {', '.join(hosts)} leads to this machine, also by IPv6 if it has such an"
            " address. Open TCP port 443 or 80 in the firewall and the router.",
            validation=True,
        )

    async def window(self, certificate: x509.Certificate) -> tuple[float, float] | None:
        """Return when the authority wants a renewal, if it tells that. Raises NotIssued."""
        async with self._account() as acme:
            return await acme.window(certificate)

    @asynccontextmanager
    async def _account(self) -> AsyncGenerator[Acme]:
        """Return the client, and turn its errors into NotIssued."""
        key, trust = await asyncio.to_thread(self._secrets)
        try:
            async with (
                asyncio.timeout(ORDER_S),
                aiohttp.ClientSession(
                    connector=aiohttp.TCPConnector(ssl=trust),
                    headers={"User-Agent": f"hearth/{__version__}"},
                    timeout=aiohttp.ClientTimeout(total=REQUEST_S),
                    proxy=self._config.outside.proxy,
                ) as http,
            ):
                yield Acme(http, self.name, key)
        except AcmeFailed as error:
            remedy = "Check names and acme_directory in section [tls]."
            if error.kind in ("rateLimited", "serverInternal") or error.wait_s:
                remedy = "Wait: Hearth tries again when the authority allows it."
            text = f"The authority {self._host} refused: {str(error).rstrip('.')}."
            raise NotIssued(text, remedy, wait_s=error.wait_s) from None
        except (aiohttp.ClientHttpProxyError, aiohttp.ClientProxyConnectionError):
            raise NotIssued(
                f"The authority {self._host} cannot be reached through the proxy.",
                "Check proxy in section [outside], and let the proxy connect to this host.",
            ) from None
        except (aiohttp.ClientError, TimeoutError) as error:
            raise NotIssued(
                f"The authority {self._host} cannot be reached: {_reason(error)}.",
                "Check that this machine can connect to the internet, and that its clock is right.",
            ) from None

    def _secrets(self) -> tuple[parts.Key, ssl.SSLContext]:
        """Return the key of the account, and the authorities that the directory can have."""
        root, file = self._config.tls.acme_root, self._config.server.data / ACCOUNT
        try:
            trust = ssl.create_default_context(cafile=root)
        except OSError:
            text = f"{root} cannot be read as a certificate."
            raise NotIssued(text, "Check acme_root in section [tls].") from None
        try:
            return parts.read_key(file.read_bytes()), trust
        except (FileNotFoundError, ValueError):
            # An account holds nothing that a new one lacks.
            key = parts.new_key()
            replace_file(file, parts.key_pem(key))
            return key, trust


def _reason(error: Exception) -> str:
    """Return why a connection failed, in a few words."""
    if isinstance(error, aiohttp.ClientSSLError):
        return "its certificate is not trusted"
    if isinstance(error, aiohttp.ClientConnectorDNSError):
        return "its name was not found"
    if isinstance(error, OSError) and error.errno:
        return os.strerror(error.errno).lower()
    return "no answer in time" if isinstance(error, TimeoutError) else "the connection broke"
