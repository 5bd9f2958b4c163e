"""The security history, its alerts, and which logouts erase a device's drafts."""

import pytest

from hearth.actions.operator.export_contents import _collect_account_data
from hearth.actions.users.auth.history import prune_security_history
from hearth.actions.users.auth.revoked_sessions import REVOCATION_TTL_MS, prune_revocations
from hearth.actions.users.auth.tokens import session_id_hash
from hearth.core.ids import MAX_ID
from hearth.core.users.events import SecurityEventCreate
from tests.support.actions.accounts import add_passkey, call_with_token, log_in, register
from tests.support.actions.console import run_admin
from tests.support.actions.email import box
from tests.support.actions.intruder import DAY_S, NEW_PASSWORD, PROOF, Planted
from tests.support.actions.oauth import create_application, obtain_tokens
from tests.support.actions.push import DeviceEnv
from tests.support.actions.sso import club, user_id

__all__ = ["box", "club"]

FIREFOX = {"agent": "Mozilla/5.0 (Windows NT 10.0) Firefox/153.0", "address": "203.0.113.9"}


async def history(app, token, **query):
    app.principals[0] = await app.entry.tokens.authenticate(token)
    return (await app.call("get_security_history", 0, query=query))["events"]


async def test_a_visit_leaves_a_trace_and_alerts_the_other_devices(app):
    token = await register(app, "dan")
    dan = await user_id(app)
    assert not (await app.entry.metadata.ready_data(dan)).security_alert_id
    app.commits.clear()
    intruder = (await log_in(app, "dan", **FIREFOX))["token"]
    await call_with_token(app, intruder, "logout")

    visit, signup = await history(app, token)
    assert visit.items() >= {"os": "Windows", "platform": "Firefox", "detail": "password"}.items()
    assert (visit["alert"], visit["current"]) == (True, False)
    assert (signup["detail"], signup["alert"], signup["current"]) == ("signup", False, True)
    assert await history(app, token, before=visit["id"], limit="1") == [signup]
    events = [event for commit in app.commits for event in commit.events]
    assert [event.row.id for event in events if type(event) is SecurityEventCreate] == [
        int(visit["id"])
    ]
    assert (await app.entry.metadata.ready_data(dan)).security_alert_id == int(visit["id"])
    assert "203.0.113" not in repr(await app.leader.metadata.security_events(dan, MAX_ID, 9))

    assert len(await history(app, await register(app, "eve"))) == 1
    assert len((await run_admin(app, "list_user_history", user="dan"))["events"]) == 2
    exported = (await _collect_account_data(app.leader, dan))["account"]["security_history"]
    assert exported[0].platform == "Firefox"
    await run_admin(app, "delete_user", user="dan")
    assert await app.leader.metadata.security_events(dan, MAX_ID, 9) == []


async def test_every_new_way_in_is_an_alert(app, box, club, monkeypatch):
    account = Planted(app, box, club, monkeypatch)
    token, _ = await account.create()
    before = (await history(app, token))[0]["id"]
    await account.plant_lasting(token)
    await call_with_token(app, token, "regenerate_backup_codes", PROOF)
    await run_admin(app, "create_reset_link", user="dan")
    await run_admin(app, "create_token", user="dan")
    events = [row for row in await history(app, token) if int(row["id"]) > int(before)]
    assert [row["type"] for row in events if not row["alert"]] == [
        "bot_added",
        "webhook_urls_viewed",
        "calendar_address_viewed",
    ]
    assert [(row["type"], row["detail"]) for row in reversed(events) if row["alert"]] == [
        ("backup_codes_created", None),
        ("passkey_added", "Phone"),
        ("identity_added", "club"),
        ("recovery_key_created", None),
        ("email_changed", None),
        ("bot_token_reset", "helper"),
        ("app_secret_reset", "helper"),
        ("app_changed", "helper"),
        ("app_url_added", "https://bot.example/back"),
        ("app_url_added", "https://bot.example/add"),
        ("username_changed", "daniel"),
        ("app_authorized", "Robot"),
        ("backup_codes_created", None),
        ("operator_action", "reset_link"),
        ("login", "operator"),
    ]


async def test_a_copied_token_is_told_apart_by_its_client(app):
    token = await register(app, "dan")
    body = PROOF | {"new_password": NEW_PASSWORD}
    token = (await call_with_token(app, token, "update_my_user", body, **FIREFOX))["token"]
    change, signup = await history(app, token)
    assert (change["type"], change["platform"]) == ("password_changed", "Firefox")
    assert change["current"]
    assert signup["current"]


async def test_an_alert_is_pushed_to_the_other_devices(app):
    devices = DeviceEnv(app)
    token = await register(app, "dan")
    await call_with_token(app, token, "register_device", {"provider": "gcm", "token": "phone"})

    async def titles():
        for leader in app.leaders:
            await leader.tasks.wait("security-alert")
        return [notice.title for _, notice in await devices.notices()]

    await add_passkey(app, token)
    assert await titles() == []
    intruder = (await log_in(app, "dan"))["token"]
    assert await titles() == ["New login to your account"]
    await add_passkey(app, intruder)
    assert await titles() == ["Your account has a new way in"]


async def test_the_history_lasts_ninety_days(app):
    token = await register(app, "dan")
    app.clock.seconds += 2 * DAY_S
    await log_in(app, "dan")
    app.clock.seconds += 89 * DAY_S
    await prune_security_history(app.coordinator)
    assert [row["detail"] for row in await history(app, token)] == ["password"]


@pytest.mark.parametrize(
    ("fields", "reason"),
    [
        ({}, None),
        ({"erase_dm_key": True}, None),
        (PROOF, "other"),
        (PROOF | {"erase_dm_key": True}, "device_logout"),
    ],
)
async def test_only_a_logout_with_a_proof_makes_a_device_erase_anything(app, fields, reason):
    token = await register(app, "dan")
    other = {"token": (await log_in(app, "dan"))["token"]}
    id = session_id_hash((await app.entry.tokens.authenticate(other["token"])).token)
    await call_with_token(app, token, "logout_auth_sessions", {"session_id_hashes": [id], **fields})
    answer = await call_with_token(app, None, "check_ended_session", other)
    assert answer == {"ended": bool(reason), "reason": reason}
    app.clock.seconds += REVOCATION_TTL_MS / 1000
    await prune_revocations(app.coordinator)
    assert not (await call_with_token(app, None, "check_ended_session", other))["ended"]


@pytest.mark.parametrize("name", ["update_my_user", "secure_my_account"])
async def test_a_device_keeps_its_dm_key_after_a_new_password(app, name):
    token = await register(app, "dan")
    other = {"token": (await log_in(app, "dan"))["token"]}
    await call_with_token(app, token, name, PROOF | {"new_password": "another long password"})
    answer = await call_with_token(app, None, "check_ended_session", other)
    assert answer == {"ended": True, "reason": "other"}


async def test_repeated_authorizations_do_not_bury_the_history(app):
    token = await register(app, "dan")
    await create_application(app)
    app.principals[1] = await app.entry.tokens.authenticate(token)
    for wait_s in 0, 1, 1, DAY_S:
        app.clock.seconds += wait_s
        await obtain_tokens(app, 1, "identify")
    events = [row for row in await history(app, token) if row["type"] == "app_authorized"]
    assert [row["alert"] for row in events] == [False, True]
