"""Every cell of the table that says what ends when, and that the table has all its rows."""

import pytest

from hearth.actions.operator.account_recovery import LoginRemovalForm
from hearth.actions.users.auth.one_time_links import create_one_time_link
from hearth.actions.users.auth.tokens import session_id_hash
from hearth.core.operations import OPERATIONS
from hearth.core.users.auth.access import EFFECTS, RECENT_DAYS, RECOVERIES, Access, Effect, Trigger
from hearth.runtime.scopes import PublicScope
from hearth.store.metadata.schema import TABLES
from tests.support.actions.console import run_admin
from tests.support.actions.email import box
from tests.support.actions.intruder import DAY_S, NEW_PASSWORD, PROOF, Planted, succeeds
from tests.support.actions.sso import club

__all__ = ["box", "club"]

NEEDS_SOCKETS = {Access.CONNECTION}
"""`tests/integration/users/auth/test_revocation.py` shows that these end with their token."""


async def fire(account, trigger, own, other):
    """Cause an event. Every cell that says "if chosen" is chosen, except the own session."""
    app, call = account.app, account.call
    match trigger:
        case Trigger.LOGOUT:
            await call(own, "logout")
        case Trigger.DEVICE_LOGOUT:
            id = session_id_hash((await app.entry.tokens.authenticate(other)).token)
            await call(own, "logout_auth_sessions", {"session_id_hashes": [id]})
        case Trigger.FULL_LOGOUT:
            await run_admin(app, "end_sessions", user="dan")
        case Trigger.SECOND_FACTOR_CHANGE:
            code = account.backup_codes.pop()["code"]
            return (await call(own, "disable_totp", {"code": code}))["token"]
        case Trigger.PASSWORD_CHANGE:
            body = PROOF | {"new_password": NEW_PASSWORD}
            return (await call(own, "update_my_user", body))["token"]
        case Trigger.PASSWORD_RESET:
            code = (await create_one_time_link(app.leader, "reset", account.id)).partition("=")[2]
            await call(None, "reset_password", {"token": code, "password": NEW_PASSWORD})
        case Trigger.RECOVERY:
            await run_admin(app, "recover_user", user="dan", remove={"password": True})
        case Trigger.SECURE:
            body = PROOF | {"new_password": NEW_PASSWORD}
            return (await call(own, "secure_my_account", body))["token"]
        case Trigger.DEACTIVATION:
            await call(own, "disable_my_account", PROOF)
        case Trigger.SUSPENSION:
            await run_admin(app, "suspend_user", user="dan")
        case Trigger.DELETION:
            await run_admin(app, "transfer_guild", guild="Den", user="ann")
            await run_admin(app, "delete_user", user="dan")
    return None


@pytest.mark.parametrize("age_days", [1, RECENT_DAYS + 1])
async def test_a_recovery_reaches_into_a_deleted_community(app, box, club, monkeypatch, age_days):
    account = Planted(app, box, club, monkeypatch)
    own, other = await account.create()
    await account.plant_lasting(other)
    app.clock.seconds += age_days * DAY_S
    await run_admin(app, "delete_guild_as_operator", guild="Den")
    await fire(account, Trigger.RECOVERY, own, other)
    await run_admin(app, "restore_guild_as_operator", guild="Den")
    kinds = Access.INVITE, Access.WEBHOOK, Access.INSTALLED_BOT
    works = [await succeeds(account.probes[access]()) for access in kinds]
    assert works == [age_days > RECENT_DAYS] * len(kinds)


@pytest.mark.parametrize(("planter", "age"), [("own", "new"), ("other", "new"), ("other", "old")])
@pytest.mark.parametrize("trigger", Trigger, ids=lambda trigger: trigger.name.lower())
async def test_each_event_ends_what_the_table_says(
    app, box, club, tmp_path, monkeypatch, trigger, planter, age
):
    for runtime in app.entry, *app.leaders:
        runtime.settings.data = tmp_path
    account, is_old = Planted(app, box, club, monkeypatch), age == "old"
    own, other = await account.create()
    account.probes[Access.OWN_SESSION] = lambda: account.is_valid(own)
    account.probes[Access.OTHER_SESSION] = lambda: account.is_valid(other)
    token = own if planter == "own" else other
    await account.plant_lasting(token)
    app.clock.seconds += (RECENT_DAYS + 1 if is_old else RECENT_DAYS - 1) * DAY_S
    await account.plant_fleeting(token, is_old=is_old)
    assert await account.working() == {*Access} - NEEDS_SOCKETS

    renewed = await fire(account, trigger, own, other)

    effects = {access: row[trigger] for access, row in EFFECTS.items()}
    own_stays = effects[Access.OWN_SESSION] is Effect.CHOSEN
    planter_stays = own_stays if token == own else effects[Access.OTHER_SESSION] is Effect.STAYS
    is_renewed = effects[Access.OWN_SESSION] is Effect.RENEWED
    stays = {
        Effect.STAYS: True,
        Effect.RECENT: is_old,
        Effect.AFTER_LOGIN: is_old,
        Effect.PLANTED: is_old or planter_stays or (token == own and is_renewed),
        Effect.WITH_SESSION: planter_stays,
    }
    expected = {access for access in account.probes if stays.get(effects[access])}
    expected |= {Access.OWN_SESSION} if own_stays else set()
    if trigger is Trigger.RECOVERY:
        expected -= LoginRemovalForm(password=True).chosen()
    if token == own and is_renewed and trigger is not Trigger.SECURE:
        expected.add(Access.SCHEDULED_MESSAGE)  # The page shows them, and carries on.
    assert await account.working() == expected
    assert (renewed is not None and await account.is_valid(renewed)) == is_renewed

    if paused := {access for access in effects if effects[access] is Effect.PAUSES}:
        await run_admin(app, "restore_user", user="dan")
        assert await account.working() == expected | paused


def test_every_recovery_ends_whatever_can_be_planted():
    exceptions = {Access.SIGNED_URL}  # Those are the same for the owner and an intruder.
    for trigger in RECOVERIES:
        assert {
            access for access in Access if EFFECTS[access][trigger] is Effect.STAYS
        } == exceptions


ROUTES = {
    Access.PASSWORD: "login",
    Access.PASSKEY: "login_with_passkey",
    Access.IDENTITY: "login_with_sso",
    Access.SECOND_FACTOR: "login_with_totp",
    Access.BACKUP_CODE: "login_with_backup_code",
    Access.LOGIN_CODE: "check_login_code claim_login_code login_with_code",
    Access.EMAIL: "forgot_password verify_email",
    Access.EMAILED_RESET_LINK: "check_reset_link reset_password",
    Access.CONSOLE_LINK: "check_claim_link register register_with_passkey register_with_sso",
    Access.EXPORT_LINK: "download_guild_export",
    Access.CALENDAR: "download_calendar",
    Access.AUTHORIZATION: "create_oauth2_token revoke_oauth2_token",
    Access.VOICE_REMOTE: """
        pair_voice_remote send_voice_remote_signal get_voice_remote_status set_voice_remote_activity
    """,
    Access.INVITE: "invite_resolve knock withdraw_knock",
    Access.WEBHOOK: """
        execute_webhook execute_slack_compatible_webhook execute_github_compatible_webhook
        get_webhook_by_token update_webhook_by_token delete_webhook_by_token get_webhook_message
        update_webhook_message delete_webhook_message""",
    "An interaction's token is the application's, and answers one request.": """
        create_interaction_response get_original_webhook_message update_original_webhook_message
        delete_original_webhook_message""",
    "It takes no secret of an account.": """
        check_ended_session get_registration get_guild_widget get_guild_widget_png get_gateway
        get_guild_template greet_imported_author get_public_keys start_sso_login check_voice
        check_passkey start_passkey_login start_passkey_autofill start_passkey_signup""",
}
"""The routes that work without a login, by the kind of access that they accept instead."""

SECRETS = {
    Access.OTHER_SESSION: "tokens",
    Access.SECOND_FACTOR: "second_factors",
    Access.BACKUP_CODE: "recovery_codes",
    Access.RECOVERY_KEY: "links",
    Access.PASSKEY: "passkeys",
    Access.IDENTITY: "identities",
    Access.CLIENT_SECRET: "applications",
    Access.WEBHOOK: "webhooks",
    Access.AUTHORIZATION: "authorization_codes access_tokens",
    Access.SCHEDULED_MESSAGE: "scheduled_logins",
    Access.UPLOAD: "uploads",
    Access.EMAIL: "mail_addresses letters",
    Access.FORMER_EMAIL: "former_addresses",
    Access.PUSH_SUBSCRIPTION: "devices",
    Access.VOICE_REMOTE: "voice_remotes",
    Access.LOGIN_CODE: "login_codes",
    "Its secret is another service's or an application's.": "imports interactions",
    "Its bytes give no access.": """
        accounts used_challenges kept_blobs settings ephemeral_messages assets attachments
        notification_decisions known_devices guest_visits dm_key_files scheduled_messages""",
}
"""The tables that tie bytes to a user, by the kind of access that they store."""


def test_every_route_without_a_login_has_a_row():
    found = {
        name
        for name, operation in OPERATIONS.items()
        if operation.method
        and (issubclass(operation.scope, PublicScope) or operation.scope.token_in_path)
    }
    assert found == {*" ".join(ROUTES.values()).split()}


def test_every_stored_secret_has_a_row():
    owners = {"user_id", "owner_id", "login"}
    found = {table.name for table in TABLES if table.bytes_columns and owners & {*table.columns}}
    assert found == {*" ".join(SECRETS.values()).split()}
