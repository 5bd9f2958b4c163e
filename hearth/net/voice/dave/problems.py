"""Responds to clients that cannot take part in an encrypted call."""

import logging

from hearth.actions.voice.encryption import notify_bot_owner
from hearth.core.voice.encryption import EncryptionProblem
from hearth.net.voice import protocol
from hearth.runtime.runtime import Runtime

logger = logging.getLogger(__name__)

NOTICE_INTERVAL_S = 24 * 3600.0
RETRY_WINDOW_S = 10.0

_CLOSE_CODES = {
    "unsupported": protocol.ENCRYPTION_REQUIRED,
    "malformed": protocol.BAD_REQUEST,
    "rejected": protocol.TIMED_OUT,
    "timeout": protocol.TIMED_OUT,
}


class EncryptionRequiredError(Exception):
    """A client without DAVE tried to join a channel that requires it."""

    def __init__(self, close_code: int) -> None:
        super().__init__(close_code)
        self.close_code = close_code


class _Cooldown:
    def __init__(self, duration_s: float) -> None:
        self._duration_s = duration_s
        self._until: dict[tuple[int, str], float] = {}

    def start(self, key: tuple[int, str], now: float) -> bool:
        """Start a key's cooldown, or return False if it is still running."""
        if now < self._until.get(key, now):
            return False
        self._until = {other: until for other, until in self._until.items() if now < until}
        self._until[key] = now + self._duration_s
        return True


class ProblemReporter:
    """Chooses close codes, and notifies the owners of bots."""

    def __init__(self, runtime: Runtime) -> None:
        self._runtime = runtime
        self._notices = _Cooldown(NOTICE_INTERVAL_S)
        self._rejections = _Cooldown(RETRY_WINDOW_S)

    def report(self, user_id: int, channel_id: int, problem: EncryptionProblem) -> None:
        """Report a problem, unless the user had the same one recently."""
        runtime = self._runtime
        if self._notices.start((user_id, problem), runtime.clock.now()):
            logger.info("cannot encrypt user=%d channel=%d reason=%s", user_id, channel_id, problem)
            notice = notify_bot_owner(runtime, user_id, channel_id, problem)
            runtime.tasks.start(notice, name="encryption-notice")

    def close_code(self, user_id: int, problem: EncryptionProblem, *, is_bot: bool) -> int:
        """Return the close code. discord.js rejoins without a pause after any code but 4014."""
        if is_bot and not self._rejections.start((user_id, problem), self._runtime.clock.now()):
            return protocol.DISCONNECTED
        return _CLOSE_CODES[problem]
