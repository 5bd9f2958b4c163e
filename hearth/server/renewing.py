"""Gets the certificate for `names`, renews it in time, and alerts the operators if that fails."""

import asyncio
import logging
from collections.abc import Awaitable, Callable
from contextlib import suppress
from math import inf

import msgspec
from cryptography import x509

from hearth.actions.operator.alerts import clear_alert, raise_alert
from hearth.config import Config
from hearth.config.derived import ISSUED
from hearth.edge.whole_files import replace_file
from hearth.net.certificates import parts
from hearth.net.certificates.renewal import (
    FAILURE,
    FIRST_PAUSE_S,
    Failure,
    due_at,
    pause_after,
    read_failure,
)
from hearth.net.tls import ALERT, expiry_text
from hearth.server.issuers import AcmeIssuer, NotIssued, OwnIssuer
from hearth.world.world import World

logger = logging.getLogger(__name__)

LOOK_S = 60.0
"""Maximum time between two looks at the clock, which can jump."""

ASK_S = 6 * 3600.0
"""Interval at which the authority is asked when to renew."""

CALM_S = 3600.0
"""Pause after a renewal. Without it, a wrong clock would order certificates without end."""


class Renewer:
    """Keeps the file of the certificate valid. `use` lets the listeners load it at once."""

    def __init__(
        self, config: Config, world: World, issuer: AcmeIssuer | OwnIssuer, use: Callable[[], None]
    ) -> None:
        self._data, self._hosts = config.server.data, config.tls.hosts
        self._world, self._issuer, self._use = world, issuer, use
        self._now, self._wall = world.clock.now, world.clock.wall
        self._head = f"Issued by {issuer.name}\n".encode()
        """The first line of the file. Another issuer in the settings needs a new certificate."""
        self._certificate = self._read()
        self._window: tuple[float, float] | None = None
        self._ask_at = self._try_at = -inf
        self.failure = read_failure(self._data)
        if self.failure is not None:
            # A restart often follows a repair, so it shortens the pause.
            left_s = self.failure.wall + FIRST_PAUSE_S - self._wall()
            self._try_at = self._now() + min(left_s, FIRST_PAUSE_S)
        self._wishes: list[asyncio.Future[Failure | None]] = []
        """Operators who wait for a renewal before its time."""
        self._wished = asyncio.Event()
        self.tried = asyncio.Event()
        """Set once there is a valid certificate, or a try has failed."""

    @property
    def valid(self) -> bool:
        """Whether clients get a certificate for all names that has not expired."""
        found = self._certificate
        return found is not None and found.not_valid_after_utc.timestamp() > self._wall()

    @property
    def age_s(self) -> float:
        """The time since the certificate began to be valid. Infinite if there is no valid one."""
        found = self._certificate if self.valid else None
        return inf if found is None else self._wall() - found.not_valid_before_utc.timestamp()

    @property
    def next_try(self) -> float:
        """The Unix time of the next order."""
        return self._wall() + max(self._wait_s(), 0.0)

    async def renew_now(self) -> Failure | None:
        """Order a certificate before its time; return the failure, if there is one."""
        self._wishes.append(wish := asyncio.get_running_loop().create_future())
        self._wished.set()
        return await wish

    def follow(self, config: Config) -> None:
        """Let the own authority issue a certificate at once if `more_names` have changed."""
        if isinstance(self._issuer, OwnIssuer) and config.tls.hosts != self._hosts:
            self._hosts = self._issuer.hosts = config.tls.hosts
            self._wishes.append(asyncio.get_running_loop().create_future())
            self._wished.set()

    async def run(self, share: Callable[[], Awaitable[None]] | None = None) -> None:
        """Renew the certificate whenever that is due. `share` gives the files to other nodes."""
        while True:
            self._wished.clear()
            try:
                await self._look()
                if share is not None:
                    await share()
                pause_s = min(max(self._wait_s(), 0.0), LOOK_S)
            except Exception:
                logger.exception("look at the certificate failed")
                pause_s = LOOK_S
            self.tried.set()
            with suppress(TimeoutError):
                async with asyncio.timeout(pause_s):
                    await self._wished.wait()

    async def _look(self) -> None:
        self._certificate = self._read()
        if self.valid:
            self.tried.set()
            await self._ask()
        if self._wishes:
            hosts = self._hosts
            await self._renew()
            # If the names have changed meanwhile, the next look renews again.
            while self._wishes and hosts == self._hosts:
                if not (wish := self._wishes.pop()).done():
                    wish.set_result(self.failure)
        elif self._due_s() > 0:
            self._forget_failure()  # It was about other names or another issuer.
        elif self._wait_s() <= 0:
            await self._renew()
        await self._alert()

    def _wait_s(self) -> float:
        """Return the time until the next try."""
        return max(self._due_s(), self._try_at - self._now())

    def _due_s(self) -> float:
        """Return the time until a new certificate is needed."""
        if (found := self._certificate) is None:
            return 0.0
        begin, end = found.not_valid_before_utc.timestamp(), found.not_valid_after_utc.timestamp()
        return due_at(begin, end, self._window, found.serial_number) - self._wall()

    def _forget_failure(self) -> None:
        self.failure = None
        with suppress(OSError):
            (self._data / FAILURE).unlink()

    def _read(self) -> x509.Certificate | None:
        """Return the stored certificate if it is whole, and fits the settings."""
        try:
            pem = (self._data / ISSUED).read_bytes()
            found, key = x509.load_pem_x509_certificate(pem), parts.read_key(pem)
        except (OSError, ValueError):
            return None
        fits = pem.startswith(self._head) and {*parts.hosts_of(found)} == {*self._hosts}
        return found if fits and found.public_key() == key.public_key() else None

    async def _ask(self) -> None:
        """Learn when the authority wants a renewal. It asks for an early one before it revokes."""
        if self._certificate is None or self._now() < self._ask_at:
            return
        self._ask_at = self._now() + ASK_S
        try:
            self._window = await self._issuer.window(self._certificate)
        except (NotIssued, OSError) as error:
            logger.info("no time for the renewal reason=%s", error)

    async def _renew(self) -> None:
        try:
            chain, key = await self._issuer.issue(self._certificate)
            await asyncio.to_thread(replace_file, self._data / ISSUED, self._head + chain + key)
        except NotIssued as error:
            await self._fail(error)
        except OSError as error:
            text = f"The certificate cannot be stored in {self._data}: {error.strerror}."
            await self._fail(NotIssued(text, "Free some space, and check the permissions."))
        except Exception:
            logger.exception("renewal failed")
            await self._fail(NotIssued("An unexpected error occurred.", "The log has details."))
        else:
            self._use()
            found = self._certificate = x509.load_pem_x509_certificate(chain)
            life = found.not_valid_after_utc - found.not_valid_before_utc
            self._try_at = self._now() + min(CALM_S, life.total_seconds() / 4)
            self._window, self._ask_at = None, -inf
            self._forget_failure()

    async def _fail(self, error: NotIssued) -> None:
        count = 1 if self.failure is None else self.failure.count + 1
        pause_s = pause_after(count, validation=error.validation, wished_s=error.wait_s)
        failure = Failure(str(error), error.remedy, count, self._wall(), pause_s, error.validation)
        with suppress(OSError):
            await asyncio.to_thread(
                replace_file, self._data / FAILURE, msgspec.json.encode(failure)
            )
        self.failure, self._try_at = failure, self._now() + pause_s
        logger.warning("no new certificate retry_s=%d reason=%s", pause_s, error)

    async def _alert(self) -> None:
        """Tell the operators of a failure once the end is near."""
        text = None
        if self.failure is not None and self._certificate is None:
            text = f"There is no certificate for {', '.join(self._hosts)}."
        elif self.failure is not None and self._certificate is not None:
            text = expiry_text(self._certificate.not_valid_after_utc, self._wall())
            text = text and f"{text} Its renewal has failed."
        if text is None or self.failure is None:
            await clear_alert(self._world, ALERT)
        else:
            remedy = f"{self.failure.remedy} `hearth doctor` shows the reason."
            await raise_alert(self._world, ALERT, text, remedy)
