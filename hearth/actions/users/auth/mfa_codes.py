"""Verifying TOTP and backup codes. Each code works only once."""

from msgspec.structs import replace

from hearth.core.encryption import keyed_hash, unseal
from hearth.core.errors import INVALID_MFA_CODE, ApiError
from hearth.core.operations import operation
from hearth.core.users.auth.models import MfaCodeSubmission, RecoveryCode
from hearth.core.users.auth.totp import verify_code
from hearth.runtime.runtime import Runtime
from hearth.runtime.scopes import SystemUserScope
from hearth.util.typed_input import normalize_code


@operation(lock="call")
async def take_code(scope: SystemUserScope, body: MfaCodeSubmission) -> None:
    """Consume a two-factor code under the user's lock, which prevents concurrent reuse."""
    await consume_mfa_code(scope.runtime, int(scope.params["user_id"]), body)


async def consume_mfa_code(runtime: Runtime, user_id: int, submission: MfaCodeSubmission) -> None:
    """Consume a TOTP or backup code, or raise 60008. The caller must hold the user's lock."""
    factor = await runtime.metadata.second_factor(user_id)
    if factor is None:
        raise ApiError(INVALID_MFA_CODE)
    normalized = normalize_mfa_code(submission.code)
    secret = unseal(runtime.settings.key, f"totp {user_id}", factor.secret)
    if submission.totp and secret is not None:
        step = verify_code(secret, normalized, runtime.clock.wall(), factor.step)
        if step is not None:
            await runtime.write([replace(factor, step=step)])
            return
    if submission.recovery:
        code = RecoveryCode(user_id=user_id, hash=hash_backup_code(runtime, user_id, normalized))
        if code in await runtime.metadata.recovery_codes(user_id):
            await runtime.write([], [code])
            return
    raise ApiError(INVALID_MFA_CODE)


def normalize_mfa_code(text: str) -> str:
    """Lowercase a code and remove its spaces and hyphens."""
    return normalize_code(text).lower()


def hash_backup_code(runtime: Runtime, user_id: int, normalized: str) -> bytes:
    """Return the keyed hash under which a backup code is stored."""
    return keyed_hash(runtime.settings.key, f"recovery {user_id}", normalized.encode())
