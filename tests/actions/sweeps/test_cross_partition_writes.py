"""Calls each client operation, and finds what it writes or announces outside one transaction."""

from collections.abc import Sequence
from contextvars import ContextVar
from typing import Any
from unittest.mock import AsyncMock

import pytest

from hearth.core.operations import OPERATIONS
from hearth.core.outbox import OutboxEntry
from hearth.runtime import dispatch
from hearth.runtime.runtime import Runtime
from tests.support.actions import exports
from tests.support.sweeps.account_recipes import ACCOUNT_RECIPES, ACCOUNT_SAMPLES
from tests.support.sweeps.requests import client_operations
from tests.support.sweeps.samples import samples
from tests.support.sweeps.tenant import Tenant

EXCEPTIONS = {
    "login_with_backup_code writes": "A used code without a token equals a lost response.",
    "login_with_totp writes": "A used code without a token equals a lost response.",
    "register writes": "The second write is the token. Without it, the new member logs in.",
    "stay_as_member writes": "The visit's row stays to the end, and a job deletes what is left.",
}
"""Operations that need no outbox entry, with the reason."""

WITHOUT_SAMPLE = """
call_in_console check_voice create_console_proof create_gif_upload forgot_password
get_voice_remote_status link_identity login_with_passkey login_with_sso pair_voice_remote
prove_with_passkey prove_with_sso put_import_piece register_with_sso resend_verification
send_voice_remote_signal set_voice_remote_activity start_my_sso start_sso_login verify_email
approve_login_code check_login_code claim_login_code login_with_code create_recovery_key
register_with_passkey start_passkey_signup download_character_avatar
"""
"""Operations whose sample is rejected."""


@pytest.mark.slow
@pytest.mark.parametrize("app", [1], indirect=True)
@pytest.mark.low_thresholds
async def test_writes_in_two_partitions_and_user_events_use_the_outbox(
    tenant: Tenant, monkeypatch: pytest.MonkeyPatch
) -> None:
    app, current = tenant.app, ContextVar("aggregate", default=0)
    run, write = dispatch._run, Runtime._write_rows
    writes: list[tuple[int, set[str]]] = []

    async def run_in_aggregate(call: Any, *args: Any) -> object:
        token = current.set(call.aggregate_id)
        try:
            return await run(call, *args)
        finally:
            current.reset(token)

    async def record(runtime: Runtime, save: Sequence[Any], delete: Sequence[Any] = ()) -> None:
        await write(runtime, save, delete)
        writes.append((current.get(), {r.operation for r in save if type(r) is OutboxEntry}))

    monkeypatch.setattr(dispatch, "_run", run_in_aggregate)
    monkeypatch.setattr(Runtime, "_write_rows", record)
    app.leader.outbox.confirm = AsyncMock(return_value=())
    unprotected = set()
    for name in sorted({*client_operations()} - {*WITHOUT_SAMPLE.split()}):
        requests = [each for each in ACCOUNT_SAMPLES if each.name == name]
        for request in [] if OPERATIONS[name].method == "GET" else requests or samples(name)[:1]:
            tenant = Tenant(app, {**tenant.recipes, **ACCOUNT_RECIPES})
            await tenant.prepare(request)
            writes.clear()
            app.commits.clear()
            await tenant.send(request)
            await exports.made(app)
            if len({id for id, _ in writes}) > 1 and writes[0][1] <= {"resync_users"}:
                unprotected.add(f"{name} writes")
            tells_user = any(e.to == "user" for commit in app.commits for e in commit.events)
            if writes and tells_user and not any("resync_users" in steps for _, steps in writes):
                unprotected.add(f"{name} announces")
    assert unprotected == EXCEPTIONS.keys()
