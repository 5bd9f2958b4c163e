"""Which passkeys the server lets a device delete."""

import json

import pytest

from hearth.core.operator.stamps import DOUBT_CURSOR, Doubt
from hearth.core.users.auth.login_methods import base64url
from tests.support.actions.accounts import (
    PASSWORD,
    add_passkey,
    call_with_token,
    operate,
    passkey_login_body,
    register,
)
from tests.support.actions.app import AppHarness
from tests.support.passkey_authenticator import Authenticator


async def is_obsolete(app: AppHarness, answer: dict[str, str]) -> bool:
    body = {"credential": answer["credential"]}
    return (await call_with_token(app, None, "check_passkey", body))["obsolete"]


async def test_the_signals_match_what_the_device_was_given(app: AppHarness) -> None:
    token = await register(app, "dan")
    device, _ = await add_passkey(app, token)
    await add_passkey(app, await register(app, "eve"))
    await call_with_token(app, token, "update_my_user", {"global_name": "Daniel"})
    requested = await call_with_token(app, token, "create_passkey", {"password": PASSWORD})
    assert await call_with_token(app, token, "get_passkey_signals") == {
        "origin": device.origin,
        "user_handle": json.loads(requested["challenge"])["publicKey"]["user"]["id"],
        "name": "dan",
        "display_name": "Daniel",
        "credential_ids": [base64url(device.id)],
    }


async def test_a_new_passkey_is_obsolete_unless_it_is_stored(app: AppHarness) -> None:
    for runtime in {app.entry, *app.leaders}:
        runtime.settings.registration = "open"
    requested = await call_with_token(app, None, "start_passkey_signup", {"username": "dan"})
    answer = Authenticator().create(requested)
    assert await is_obsolete(app, answer)
    await call_with_token(app, None, "register_with_passkey", {"name": "Key", **answer})
    assert not await is_obsolete(app, answer)


async def test_a_deleted_passkey_is_obsolete_unless_the_data_is_unconfirmed(
    app: AppHarness,
) -> None:
    token = await register(app, "dan")
    device, id = await add_passkey(app, token)
    answer = await passkey_login_body(app, device)
    assert not await is_obsolete(app, answer)
    await call_with_token(app, token, "delete_passkey", {"password": PASSWORD}, passkey_id=id)
    assert await is_obsolete(app, answer)
    assert (await call_with_token(app, token, "get_passkey_signals"))["credential_ids"] == []
    await app.coordinator.metadata.set_cursors({DOUBT_CURSOR: Doubt.RESTORED.value})
    assert not await is_obsolete(app, answer)
    assert (await call_with_token(app, token, "get_passkey_signals"))["credential_ids"] is None


async def test_the_passkey_of_a_deleted_account_is_obsolete(app: AppHarness) -> None:
    device, _ = await add_passkey(app, await register(app, "dan"))
    await operate(app, "delete_user", {"user": "dan"})
    assert await is_obsolete(app, await passkey_login_body(app, device))


@pytest.mark.parametrize("handle", [b"1234567890123456789", b"9" * 30, b"-1", b"\xff", b""])
async def test_a_passkey_of_another_server_is_kept(app: AppHarness, handle: bytes) -> None:
    await register(app, "dan")
    credential = {"rawId": "AAAA", "response": {"userHandle": base64url(handle)}}
    assert not await is_obsolete(app, {"credential": json.dumps(credential)})


@pytest.mark.parametrize(
    "text", ["", "[]", '{"rawId": "AA"}', '{"rawId": "AA", "response": {"userHandle": null}}']
)
async def test_a_malformed_credential_is_kept(app: AppHarness, text: str) -> None:
    assert not await is_obsolete(app, {"credential": text})
