"""Two-factor authentication with TOTP and backup codes (discord-userdoccers)."""

import secrets
from base64 import b32encode
from functools import partial
from urllib.parse import quote

from msgspec.structs import replace

from hearth.actions.users.auth.attempts import begin_attempt
from hearth.actions.users.auth.grants import load_grants
from hearth.actions.users.auth.history import build_security_event
from hearth.actions.users.auth.login import reauthenticate
from hearth.actions.users.auth.mfa_codes import (
    consume_mfa_code,
    hash_backup_code,
    normalize_mfa_code,
)
from hearth.actions.users.auth.revocation import plan_revocation
from hearth.actions.users.auth.tickets import require_active_session
from hearth.actions.users.email_addresses import prepare_take_back
from hearth.actions.users.users import render_own_user
from hearth.core.commits import Entity
from hearth.core.errors import (
    INVALID_MFA_CODE,
    MFA_ENABLED_ALREADY,
    MFA_NEEDED,
    MFA_NOT_ENABLED,
    MISSING_PERMISSIONS,
    ApiError,
    invalid_form,
)
from hearth.core.guilds.audit_log import AuditAction
from hearth.core.guilds.events import GuildUpdate
from hearth.core.idempotency import Action
from hearth.core.notifications.email.templates import truncate_line
from hearth.core.operations import operation
from hearth.core.patch import diff_fields
from hearth.core.rate_limits import Rate
from hearth.core.users.auth.access import Access, Trigger, is_from_signup
from hearth.core.users.auth.login_methods import TotpQr, TotpQrForm
from hearth.core.users.auth.models import (
    BackupCodeObject,
    BackupCodes,
    BackupCodesForm,
    MfaCodeSubmission,
    MfaLevelObject,
    MfaLevelPut,
    RecoveryCode,
    SecondFactor,
    TokenObject,
    TotpDisable,
    TotpEnable,
    TotpEnabled,
)
from hearth.core.users.auth.totp import parse_secret, verify_code
from hearth.core.users.events import UserUpdate
from hearth.runtime.languages import accept_language, texts_for
from hearth.runtime.runtime import Runtime
from hearth.runtime.scopes import AuditDraft, GuildScope, HumanScope
from hearth.util.fair_queue import compute_threads

BACKUP_CODE_COUNT = 10
BACKUP_CODE_ALPHABET = "abcdefghjkmnpqrstuvwxyz23456789"
"""Letters and digits that are not easily confused on paper."""


@operation("POST", "/users/@me/mfa/totp/qr", rate=Rate(10, per=60), extension=True)
async def draw_totp_secret(scope: HumanScope, body: TotpQrForm) -> TotpQr:
    """Return the QR code for setting up an authenticator app. Nothing is stored."""
    runtime, caller_id = scope.runtime, scope.caller.user_id
    await runtime.load_users([caller_id])
    secret = b32encode(_parse_secret(body.secret)).decode().rstrip("=")
    # Authenticators read a colon as the end of the server's name.
    server = quote(truncate_line(runtime.settings.name.replace(":", " "), 40), safe="")
    url = f"otpauth://totp/{server}:{quote(runtime.user(caller_id).username)}?secret={secret}&issuer={server}"
    return TotpQr(url=url, image=await compute_threads.run(partial(qr_code_uri, url)))


def qr_code_uri(text: str) -> str:
    """Return a QR code as a data URI."""
    import segno  # Most servers never need this module.

    return segno.make_qr(text, error="m").svg_data_uri(light="#fff", omitsize=True)


def _parse_secret(text: str) -> bytes:
    secret = parse_secret(text)
    if secret is None:
        message = "The secret must be 10 to 64 bytes in Base32."
        raise invalid_form((("secret",), "INVALID_SECRET", message))
    return secret


@operation("POST", "/users/@me/mfa/totp/enable", lock="call", extension=True)
async def enable_totp(scope: HumanScope, body: TotpEnable) -> TotpEnabled:
    """Enable an authenticator as second factor, and return backup codes.

    All other sessions of the caller end.
    """
    runtime, caller_id = scope.runtime, scope.caller.user_id
    await reauthenticate(scope, body.password)
    if await runtime.metadata.second_factor(caller_id) is not None:
        raise ApiError(MFA_ENABLED_ALREADY)
    secret = _parse_secret(body.secret or "")
    attempt = await begin_attempt(scope, f"mfa {caller_id}", caller_id)
    step = (
        verify_code(secret, normalize_mfa_code(body.code), runtime.clock.wall())
        if body.code
        else None
    )
    if step is None:
        raise ApiError(INVALID_MFA_CODE)
    await attempt.succeed()
    encrypted = runtime.seal(f"totp {caller_id}", secret)
    factor = SecondFactor(user_id=caller_id, secret=encrypted, step=step)
    codes, rows = generate_backup_codes(runtime, caller_id)
    plan = await plan_revocation(scope, Trigger.SECOND_FACTOR_CHANGE)
    plan.store += [factor, *rows]
    plan.events.append(UserUpdate(caller_id, await render_own_user(runtime, caller_id, mfa=True)))
    plan.record(await build_security_event(scope, "second_factor_enabled"))
    plan.store += await _prepare_factor_notice(scope)
    await plan.commit()
    runtime.email.wakeup.set()
    return TotpEnabled(token=plan.new_token, backup_codes=codes)


async def _prepare_factor_notice(scope: HumanScope) -> list[Entity]:
    """Let the caller's address undo a new second factor, with which intruders lock owners out."""
    runtime, caller_id = scope.runtime, scope.caller.user_id
    session = (await require_active_session(scope)).session
    for address in await load_grants(runtime, caller_id, [Access.EMAIL]):
        is_trusted = address.can_take_back(caller_id, session, runtime.wall_ms())
        # The sign-up's own factor guards a take-back too, so a link would be of no use.
        is_signup = is_from_signup(caller_id, session, runtime.wall_ms())
        if is_trusted and not is_signup and not runtime.settings.sso_only:
            texts = await texts_for(runtime, caller_id, accept_language(scope))
            return await prepare_take_back(scope, address.added_by, texts, texts.factor_added)
    return []


@operation("POST", "/users/@me/mfa/totp/disable", lock="call", extension=True)
async def disable_totp(scope: HumanScope, body: TotpDisable) -> TokenObject:
    """Disable the second factor. All other sessions of the caller end."""
    runtime, caller_id = scope.runtime, scope.caller.user_id
    if await runtime.metadata.second_factor(caller_id) is None:
        raise ApiError(MFA_NOT_ENABLED)
    attempt = await begin_attempt(scope, f"mfa {caller_id}", caller_id)
    await consume_mfa_code(runtime, caller_id, MfaCodeSubmission(body.code))
    await attempt.succeed()
    plan = await plan_revocation(scope, Trigger.SECOND_FACTOR_CHANGE)
    plan.events.append(UserUpdate(caller_id, await render_own_user(runtime, caller_id, mfa=False)))
    plan.record(await build_security_event(scope, "second_factor_disabled", is_quiet=True))
    await plan.commit()
    return TokenObject(token=plan.new_token)


@operation("POST", "/users/@me/mfa/codes-verification", lock="call", extension=True, retry=Action())
async def regenerate_backup_codes(scope: HumanScope, body: BackupCodesForm) -> BackupCodes:
    """Create new backup codes. The old codes become invalid."""
    runtime, caller_id = scope.runtime, scope.caller.user_id
    await reauthenticate(scope, body.password)
    if await runtime.metadata.second_factor(caller_id) is None:
        raise ApiError(MFA_NOT_ENABLED)
    if not body.regenerate:
        message = "Backup codes are shown only once. To get new ones, regenerate them."
        raise invalid_form((("regenerate",), "CODES_NOT_KEPT", message))
    codes, rows = generate_backup_codes(runtime, caller_id)
    old_codes = await runtime.metadata.recovery_codes(caller_id)
    event = await build_security_event(scope, "backup_codes_created")
    await runtime.commit(
        scope.aggregate, delete=old_codes, events=[event], store_only=[*rows, event.row]
    )
    return BackupCodes(backup_codes=codes)


@operation("POST", "/guilds/{guild_id}/mfa", lock="call", extension=True)
async def set_guild_mfa_level(scope: GuildScope, body: MfaLevelPut) -> MfaLevelObject:
    """Set whether moderators need two-factor authentication.

    Only the owner, who must have it on.
    """
    guild = scope.guild
    if scope.member is not None and scope.member.user_id != guild.owner_id:
        raise ApiError(MISSING_PERMISSIONS)
    if scope.caller.kind == "user" and not scope.caller.mfa:
        raise ApiError(MFA_NEEDED)
    after = replace(guild, mfa_level=body.level)
    if after != guild:
        audit_changes = diff_fields(guild, after, ["mfa_level"])
        await scope.commit(
            save=[after],
            audit=[AuditDraft(AuditAction.GUILD_UPDATE, guild.id, audit_changes)],
            events=[GuildUpdate()],
        )
    return MfaLevelObject(level=body.level)


def generate_backup_codes(
    runtime: Runtime, user_id: int
) -> tuple[list[BackupCodeObject], list[RecoveryCode]]:
    """Return new backup codes, and the rows that store them."""
    codes: list[BackupCodeObject] = []
    rows: list[RecoveryCode] = []
    for _ in range(BACKUP_CODE_COUNT):
        code = "".join(secrets.choice(BACKUP_CODE_ALPHABET) for _ in range(10))
        codes.append(BackupCodeObject(user_id=str(user_id), code=f"{code[:5]}-{code[5:]}"))
        rows.append(RecoveryCode(user_id=user_id, hash=hash_backup_code(runtime, user_id, code)))
    return codes, rows
