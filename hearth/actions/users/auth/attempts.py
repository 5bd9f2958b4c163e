"""Brute-force protection for passwords, codes, passkeys and SSO."""

from hearth.actions.users.auth.tokens import hash_ip_address, request_info
from hearth.core.counters import CounterKey
from hearth.core.errors import rate_limited
from hearth.runtime.scopes import Scope

FREE_ATTEMPTS_PER_IP, FREE_ATTEMPTS_PER_NAME = 10, 5
"""Failed attempts allowed before backoff starts."""


class LoginAttempt:
    """An authentication attempt. It counts as a failure until `succeed` is called.

    Failures are counted per IP address and per name. Addresses that the account has used before get
    a separate count, so an attacker cannot lock the user out.
    """

    def __init__(self, scope: Scope, name: str, is_known_ip: bool) -> None:
        self._runtime = scope.runtime
        address = request_info(scope, "address")
        self._keys: list[tuple[CounterKey, int]] = [
            (("name", name, address if is_known_ip else None), FREE_ATTEMPTS_PER_NAME)
        ]
        if address:
            self._keys.append((("address", address), FREE_ATTEMPTS_PER_IP))

    async def begin(self) -> None:
        """Count the attempt, or raise 429."""
        runtime, counters = self._runtime, self._runtime.counters
        now = runtime.clock.now()
        # Check all keys first, so that a blocked address cannot add failures to a name.
        wait = max([await counters.retry_after(key, now) for key, _ in self._keys])
        for key, free_attempts in reversed(self._keys):
            free = max(1, int(free_attempts * runtime.settings.scale))
            wait = wait or await counters.attempt(key, free, now)
        if wait > 0:
            raise rate_limited(round(wait, 3))

    async def succeed(self) -> None:
        """Reset the name's failures, but refund only this attempt for the IP address.

        Otherwise an attacker could reset the address's count by logging in to their own account.
        """
        (name, _), *address = self._keys
        await self._runtime.counters.reset_failures(name)
        for key, _ in address:
            await self._runtime.counters.refund_attempt(key)


async def begin_attempt(scope: Scope, name: str, user_id: int | None) -> LoginAttempt:
    """Start an attempt for `name`. Raise 429 after too many failures."""
    runtime = scope.runtime
    is_known_ip = False
    if user_id is not None:
        address = hash_ip_address(runtime, request_info(scope, "address"))
        if address is not None:
            is_known_ip = await runtime.metadata.has_token_from(user_id, address)
    attempt = LoginAttempt(scope, name, is_known_ip)
    await attempt.begin()
    return attempt
