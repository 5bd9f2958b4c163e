"""Fast password hashing for tests. The real settings take 0.1 s of CPU time."""

from argon2 import PasswordHasher
from argon2.profiles import CHEAPEST

from hearth.actions.users.auth import passwords


def enable() -> None:
    """Hash new passwords of this process and its forks with the fastest settings.

    `tests/integration/users/auth/test_login.py` checks the normal settings.
    """
    hasher = PasswordHasher.from_parameters(CHEAPEST)
    passwords._get_hasher = lambda: hasher
