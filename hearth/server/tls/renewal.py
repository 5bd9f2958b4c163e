"""Gets the certificate for `names`, renews it in time, and alerts the operators if that fails."""

import asyncio
import hashlib
import logging
from collections.abc import Awaitable, Callable
from contextlib import suppress
from math import inf

import msgspec
from cryptography import x509

from hearth.actions.operator.alerts import clear_alert, raise_alert
from hearth.config import Config
from hearth.config.derived import ISSUED_CERT_FILE
from hearth.net.tls import x509_util
from hearth.net.tls.certificate import CERTIFICATE_ALERT
from hearth.net.tls.renewal import (
    FAILURE_FILE,
    MIN_RETRY_DELAY_S,
    RenewalFailure,
    read_failure,
    renewal_time,
    retry_delay,
)
from hearth.net.tls.validity import Validity
from hearth.runtime.checked_clock import get_system_clock
from hearth.runtime.periodic import Backoff, supervise
from hearth.runtime.runtime import Runtime
from hearth.server.tls.issuers import AcmeIssuer, IssuanceError, LocalIssuer
from hearth.util.atomic_write import write_atomically
from hearth.util.certificates import PARSE_ERRORS

logger = logging.getLogger(__name__)

POLL_INTERVAL_S = 10.0
"""Maximum sleep between checks, because the wall clock can jump."""

RENEWAL_INFO_INTERVAL_S = 6 * 3600.0
"""Interval at which the CA is asked when to renew."""

MIN_RENEWAL_INTERVAL_S = 3600.0
"""Keeps a CA that asks for early renewals from causing an endless series of orders."""

MIN_CLOCK_JUMP_S = 3600.0
"""A step of the wall clock by this much ends all waits, which the wrong time may have caused."""

_CHECKSUM_LABEL = b"SHA-256 of the lines above: "


def _add_checksum(pem: bytes) -> bytes:
    """Append a line that reveals a changed signature, which only clients would notice."""
    return pem + _CHECKSUM_LABEL + hashlib.sha256(pem).hexdigest().encode() + b"\n"


def _matches_checksum(content: bytes) -> bool:
    pem, label, _ = content.partition(_CHECKSUM_LABEL)
    return not label or content == _add_checksum(pem)  # Earlier versions wrote none.


class CertificateRenewer:
    """Keeps the certificate file valid. `reload` makes the listeners use a new one."""

    def __init__(
        self,
        config: Config,
        runtime: Runtime,
        issuer: AcmeIssuer | LocalIssuer,
        reload: Callable[[], None],
    ) -> None:
        self._data, self._hosts = config.server.data, config.tls.hosts
        self._runtime, self._issuer, self._reload = runtime, issuer, reload
        self._now, self._wall = runtime.clock.now, get_system_clock(runtime.clock).wall
        self._clock_offset_s = self._wall() - self._now()
        self._certificate = self._read()
        self._window: tuple[float, float] | None = None
        self._window_refresh_at = self._retry_at = -inf
        self.failure = read_failure(self._data)
        if self.failure is not None:
            # A restart often follows a fix, so it shortens the backoff.
            left_s = self.failure.wall + MIN_RETRY_DELAY_S - self._wall()
            self._retry_at = self._now() + min(left_s, MIN_RETRY_DELAY_S)
        self._waiters: list[asyncio.Future[RenewalFailure | None]] = []
        """Callers that wait for a forced renewal."""
        self._requested = asyncio.Event()
        self.attempted = asyncio.Event()
        """Set once there is a valid certificate, or an attempt has failed."""

    @property
    def _header(self) -> bytes:
        """The file's first line, which detects a change of issuer."""
        return f"Issued by {self._issuer.name}\n".encode()

    @property
    def is_valid(self) -> bool:
        """Whether clients get a certificate for all names that has not expired."""
        certificate = self._certificate
        return (
            certificate is not None and certificate.not_valid_after_utc.timestamp() > self._wall()
        )

    @property
    def age_s(self) -> float:
        """The time since the certificate began to be valid.

        Infinite if there is not a valid one.
        """
        certificate = self._certificate if self.is_valid else None
        return (
            inf
            if certificate is None
            else self._wall() - certificate.not_valid_before_utc.timestamp()
        )

    @property
    def next_attempt_at(self) -> float:
        """The Unix time of the next order."""
        return self._wall() + max(self._wait_s(), 0.0)

    async def renew_now(self) -> RenewalFailure | None:
        """Force a renewal, and return its failure, if any."""
        self._waiters.append(waiter := asyncio.get_running_loop().create_future())
        self._requested.set()
        return await waiter

    def reconfigure(self, config: Config) -> None:
        """Have the local CA reissue the certificate if `more_names` has changed."""
        if isinstance(self._issuer, LocalIssuer) and config.tls.hosts != self._hosts:
            self._hosts = self._issuer.hosts = config.tls.hosts
            self._waiters.append(asyncio.get_running_loop().create_future())
            self._requested.set()

    async def run(self, share: Callable[[], Awaitable[None]] | None = None) -> None:
        """Renew the certificate whenever that is due. `share` gives the files to other nodes."""

        async def renew_if_due() -> float:
            try:
                await self._poll()
                if share is not None:
                    await share()
            finally:
                self.attempted.set()
            return min(max(self._wait_s(), 0.0), POLL_INTERVAL_S)

        # Quick retries could use up the certificate authority's rate limit.
        backoff = Backoff(MIN_RETRY_DELAY_S, MIN_RETRY_DELAY_S, ends_on_wakeup=True)
        await supervise(
            "certificate-renewal", renew_if_due, wakeup=self._requested, backoff=backoff
        )

    async def _poll(self) -> None:
        self._follow_clock()
        self._certificate = self._read()
        if self.is_valid:
            self.attempted.set()
            await self._refresh_window()
        if self._waiters:
            hosts = self._hosts
            await self._renew()
            # If the names changed during the order, the next poll renews again.
            while self._waiters and hosts == self._hosts:
                if not (waiter := self._waiters.pop()).done():
                    waiter.set_result(self.failure)
        elif self._due_s() > 0:
            self._clear_failure()  # It was about other names or another issuer.
        elif self._wait_s() <= 0:
            await self._renew()
        await self._update_alert()

    def _follow_clock(self) -> None:
        """End the backoff if the wall clock has been set since the last poll."""
        offset_s = self._wall() - self._now()
        if abs(offset_s - self._clock_offset_s) >= MIN_CLOCK_JUMP_S:
            self._window_refresh_at = self._retry_at = -inf
        self._clock_offset_s = offset_s

    def _wait_s(self) -> float:
        """Return the time until the next attempt."""
        return max(self._due_s(), self._retry_at - self._now())

    def _due_s(self) -> float:
        """Return the time until a new certificate is needed."""
        if (certificate := self._certificate) is None:
            return 0.0
        begin, end = Validity.of(certificate)
        return renewal_time(begin, end, self._window, certificate.serial_number) - self._wall()

    def _clear_failure(self) -> None:
        self.failure = None
        with suppress(OSError):
            (self._data / FAILURE_FILE).unlink()

    def _read(self) -> x509.Certificate | None:
        """Return the stored certificate if it is intact, usable and matches the configuration."""
        try:
            pem = (self._data / ISSUED_CERT_FILE).read_bytes()
            if not _matches_checksum(pem):
                return None
            certificate, key = x509.load_pem_x509_certificate(pem), x509_util.read_key(pem)
            hosts = x509_util.certificate_hosts(certificate)
            fits = pem.startswith(self._header) and {*hosts} == {*self._hosts}
            fits = fits and self._issuer.is_usable(certificate)
            return certificate if fits and certificate.public_key() == key.public_key() else None
        except (OSError, *PARSE_ERRORS):
            return None

    async def _refresh_window(self) -> None:
        """Refresh the renewal window. The CA moves it forward before a revocation."""
        if self._certificate is None or self._now() < self._window_refresh_at:
            return
        self._window_refresh_at = self._now() + RENEWAL_INFO_INTERVAL_S
        try:
            self._window = await self._issuer.window(self._certificate)
        except (IssuanceError, OSError) as error:
            logger.info("renewal window unavailable reason=%s", error)

    async def _renew(self) -> None:
        try:
            chain, key = await self._issuer.issue(self._certificate)
            await asyncio.to_thread(
                write_atomically,
                self._data / ISSUED_CERT_FILE,
                _add_checksum(self._header + chain + key),
                make_dir=True,
            )
        except IssuanceError as error:
            await self._fail(error)
        except OSError as error:
            text = f"The certificate cannot be stored in {self._data}: {error.strerror}."
            await self._fail(IssuanceError(text, "Free up some space, and check the permissions."))
        except Exception:
            logger.exception("certificate renewal failed")
            await self._fail(
                IssuanceError("An unexpected error occurred.", "See the log for details.")
            )
        else:
            self._reload()
            certificate = self._certificate = x509.load_pem_x509_certificate(chain)
            self._window, self._window_refresh_at = None, -inf
            pause_s = Validity.of(certificate).lifetime_s / 4
            # A new certificate is due only if the clock is ahead, and then the next one is too.
            if self._due_s() > 0:
                pause_s = min(pause_s, MIN_RENEWAL_INTERVAL_S)
            self._retry_at = self._now() + pause_s
            self._clear_failure()

    async def _fail(self, error: IssuanceError) -> None:
        count = 1 if self.failure is None else self.failure.count + 1
        delay_s = retry_delay(count, validation=error.validation, retry_after_s=error.wait_s)
        failure = RenewalFailure(
            str(error), error.remedy, count, self._wall(), delay_s, error.validation
        )
        with suppress(OSError):
            await asyncio.to_thread(
                write_atomically,
                self._data / FAILURE_FILE,
                msgspec.json.encode(failure),
                make_dir=True,
            )
        self.failure, self._retry_at = failure, self._now() + delay_s
        logger.warning("no new certificate retry_s=%d reason=%s", delay_s, error)

    async def _update_alert(self) -> None:
        """Raise an alert if renewal has failed and the certificate is about to expire."""
        text = None
        if self.failure is not None and self._certificate is None:
            text = f"There is no certificate for {', '.join(self._hosts)}."
        elif self.failure is not None and self._certificate is not None:
            text = Validity.of(self._certificate).describe_problem(self._wall())
            text = text and f"{text} Its renewal has failed."
        if text is None or self.failure is None:
            await clear_alert(self._runtime, CERTIFICATE_ALERT)
        else:
            remedy = f"{self.failure.remedy} `hearth doctor` shows the reason."
            await raise_alert(self._runtime, CERTIFICATE_ALERT, text, remedy)
