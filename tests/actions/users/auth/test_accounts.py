"""Accounts: passwords, login, sessions, changes and deletion."""

import asyncio
import itertools
import threading
from typing import Any
from unicodedata import normalize

import msgspec
import pytest

from hearth.actions.operator.account_deletion import finish_deletions
from hearth.actions.users.auth import login, passwords
from hearth.actions.users.auth.revoked_sessions import REVOCATION_TTL_MS, prune_revocations
from hearth.actions.users.auth.sessions import flush_token_uses, session_id_hash
from hearth.core.errors import (
    ACCOUNT_DISABLED,
    INVALID_FORM,
    INVALID_MFA_TICKET,
    MISSING_ACCESS,
    OWNS_GUILDS,
    RATE_LIMITED,
    USERS_ONLY,
    ApiError,
)
from hearth.core.guilds.members import Member
from hearth.core.operations import OPERATIONS
from hearth.core.users.auth.models import DELETED, SUSPENDED, Account
from hearth.core.users.auth.totp import PERIOD_S
from hearth.core.users.models import Application, Credential, Token, User
from hearth.runtime.dispatch import dispatch_operation
from tests.support.actions.accounts import (
    PASSWORD,
    call_with_token,
    create_link_code,
    enable_totp,
    expect_error,
    log_in,
    operate,
    register,
    totp_code,
)
from tests.support.actions.app import ANN, BOB, GUILD, TEXT, AppHarness

# Passwords in different Unicode forms

FORMS = ["grün 각 Ångström", normalize("NFD", "grün 각 Ångström")]


@pytest.mark.parametrize(("typed", "later"), [FORMS, FORMS[::-1]])
async def test_a_password_matches_in_every_unicode_form(
    app: AppHarness, typed: str, later: str
) -> None:
    assert typed != later
    app.entry.settings.registration = "open"
    token = (await call_with_token(app, None, "register", {"username": "dan", "password": typed}))[
        "token"
    ]
    assert (await log_in(app, "dan", later))["token"]
    change = {"password": later, "new_password": typed + "!"}
    token = (await call_with_token(app, token, "update_my_user", change))["token"]
    assert (await log_in(app, "dan", later + "!"))["token"]
    me = int((await call_with_token(app, token, "get_my_user"))["id"])
    reset = {"token": await create_link_code(app.entry, "reset", me), "password": typed + "?"}
    await call_with_token(app, None, "reset_password", reset)
    assert (await log_in(app, "dan", later + "?"))["token"]
    await expect_error(app, INVALID_FORM, None, "login", {"login": "dan", "password": "grun"})


@pytest.mark.parametrize("later", FORMS)
async def test_an_older_hash_is_accepted_and_replaced(app: AppHarness, later: str) -> None:
    token = await register(app, "dan")
    me = int((await call_with_token(app, token, "get_my_user"))["id"])
    # Older versions hashed the password exactly as typed.
    old = Credential(user_id=me, password_hash=passwords._get_hasher().hash(FORMS[1]))
    await app.leader.write([old])
    await enable_totp(app, token, later)
    shown = await log_in(app, "dan", later)
    new = await app.leader.metadata.credential(me)
    assert new is not None
    assert passwords._get_hasher().verify(new.password_hash, FORMS[0])
    # The two-factor ticket belongs to the new hash.
    app.clock.seconds += PERIOD_S
    body = {"ticket": shown["ticket"], "code": totp_code(app)}
    assert (await call_with_token(app, None, "login_with_totp", body))["token"]


async def test_a_ticket_does_not_outlive_the_password_that_it_proves(
    app: AppHarness, monkeypatch: pytest.MonkeyPatch
) -> None:
    token = await register(app, "dan")
    me = int((await call_with_token(app, token, "get_my_user"))["id"])
    await app.leader.write(
        [Credential(user_id=me, password_hash=passwords._get_hasher().hash(FORMS[1]))]
    )
    await enable_totp(app, token, FORMS[0])
    await app.leader.write(
        [Credential(user_id=me, password_hash=passwords._get_hasher().hash(FORMS[1]))]
    )
    hash_password = login.hash_password

    async def slowly(password: str) -> str:
        # Meanwhile, the user sets another password.
        await app.leader.write([Credential(user_id=me, password_hash=await hash_password("new"))])
        return await hash_password(password)

    monkeypatch.setattr(login, "hash_password", slowly)
    shown = await log_in(app, "dan", FORMS[0])
    app.clock.seconds += PERIOD_S
    body = {"ticket": shown["ticket"], "code": totp_code(app)}
    await expect_error(app, INVALID_MFA_TICKET, None, "login_with_totp", body)


# Login


async def test_failed_logins_increase_the_wait(app: AppHarness) -> None:
    await register(app, "dan")
    waits: list[float] = []
    for i in range(9):
        params = {"address": f"10.0.0.{i}"}
        try:
            await log_in(app, "dan", "wrong", **params)
        except ApiError as error:
            if error.error is RATE_LIMITED:
                waits.append(error.extra["retry_after"])
                app.clock.seconds += error.extra["retry_after"]
                with pytest.raises(ApiError):
                    await log_in(app, "dan", "wrong", **params)
    assert waits == [1.0, 2.0, 4.0, 8.0]
    # From an unknown address even the right password must wait.
    with pytest.raises(ApiError) as caught:
        await log_in(app, "dan", address="10.9.9.9")
    assert caught.value.error is RATE_LIMITED


async def test_failed_logins_elsewhere_do_not_lock_out_a_known_address(app: AppHarness) -> None:
    await register(app, "dan")
    await log_in(app, "dan", address="10.0.0.1")
    for i in range(20):
        with pytest.raises(ApiError):
            await log_in(app, "dan", "wrong", address=f"10.1.0.{i}")
    with pytest.raises(ApiError):
        await log_in(app, "dan", address="10.2.0.1")
    assert (await log_in(app, "dan", address="10.0.0.1"))["token"]


async def test_an_address_that_tries_many_usernames_must_wait(app: AppHarness) -> None:
    await register(app, "dan")
    for i in range(10):
        with pytest.raises(ApiError) as caught:
            await log_in(app, f"name{i}", "wrong", address="10.0.0.1")
        assert caught.value.error is INVALID_FORM
    with pytest.raises(ApiError) as caught:
        await log_in(app, "dan", address="10.0.0.1")
    assert caught.value.error is RATE_LIMITED
    assert (await log_in(app, "dan", address="10.0.0.2"))["token"]


async def test_logins_are_rejected_when_too_many_wait_for_hashing(
    app: AppHarness, monkeypatch: pytest.MonkeyPatch
) -> None:
    await register(app, "dan")
    verify, all_are_here = passwords._verify, threading.Event()

    def late(password_hash: str, password: str) -> bool:
        assert all_are_here.wait(60)
        return verify(password_hash, password)

    monkeypatch.setattr(passwords, "_verify", late)
    requested = [
        asyncio.ensure_future(log_in(app, f"n{i}", "wrong"))
        for i in range(passwords.MAX_PENDING_HASHES + 5)
    ]
    for item in itertools.islice(asyncio.as_completed(requested), 5):
        with pytest.raises(ApiError):
            await item
    all_are_here.set()
    done = await asyncio.gather(*requested, return_exceptions=True)
    errors = [item.error for item in done if isinstance(item, ApiError)]
    assert errors.count(RATE_LIMITED) == 5
    assert errors.count(INVALID_FORM) == passwords.MAX_PENDING_HASHES


async def test_a_suspended_account_cannot_log_in(app: AppHarness) -> None:
    token = await register(app, "dan")
    me = int((await call_with_token(app, token, "get_my_user"))["id"])
    await app.leader.save([Account(user_id=me, disabled=SUSPENDED)])
    body = {"login": "dan", "password": PASSWORD, "undelete": True}
    await expect_error(app, ACCOUNT_DISABLED, None, "login", body)
    await expect_error(app, INVALID_FORM, None, "login", {**body, "password": "wrong"})


# Sessions


async def test_users_list_and_end_their_sessions(app: AppHarness) -> None:
    first = await register(app, "dan")
    params = {"address": "10.0.0.1", "agent": "Mozilla/5.0 (X11; Linux) Firefox/140"}
    second = (await log_in(app, "dan", **params))["token"]
    assert (await call_with_token(app, first, "get_my_user"))["username"] == "dan"
    shown = (await call_with_token(app, second, "list_auth_sessions"))["user_sessions"]
    assert len(shown) == 2
    assert {"os": "Linux", "platform": "Firefox", "location": None} in [
        item["client_info"] for item in shown
    ]
    assert "10.0.0.1" not in repr(shown)
    known = await app.entry.tokens.authenticate(first)
    assert known is not None
    gone = session_id_hash(known.token)
    body = {"session_id_hashes": [gone, "x"]}
    error = await expect_error(app, INVALID_FORM, second, "logout_auth_sessions", body)
    assert error.extra["errors"]["session_id_hashes"].keys() == {"1"}
    app.commits.clear()
    await call_with_token(
        app, second, "logout_auth_sessions", {"session_id_hashes": [gone], "password": PASSWORD}
    )
    assert [entity.hash for commit in app.commits for entity in commit.delete] == [known.token]
    assert await app.entry.tokens.authenticate(first) is None
    assert len((await call_with_token(app, second, "list_auth_sessions"))["user_sessions"]) == 1
    # The device learns that someone ended its session. The server may also have lost one.
    for token, ended in ((first, True), (second, False), ("unknown", False)):
        answer = await call_with_token(app, second, "check_ended_session", {"token": token})
        assert answer["ended"] == ended
    app.clock.seconds += REVOCATION_TTL_MS / 1000
    await prune_revocations(app.leader)
    answer = await call_with_token(app, second, "check_ended_session", {"token": first})
    assert not answer["ended"]


async def test_users_cannot_end_sessions_of_others(app: AppHarness) -> None:
    dan, eve = await register(app, "dan"), await register(app, "eve")
    known = await app.entry.tokens.authenticate(eve)
    assert known is not None
    body = {"session_id_hashes": [session_id_hash(known.token)]}
    await expect_error(app, INVALID_FORM, dan, "logout_auth_sessions", body)
    assert await app.entry.tokens.authenticate(eve) is not None


async def test_the_last_use_of_a_token_is_saved(app: AppHarness) -> None:
    token = await register(app, "dan")
    app.clock.seconds += 3600
    who = await app.entry.tokens.authenticate(token)
    assert who is not None
    await flush_token_uses(app.entry)
    uses = await app.leader.metadata.token_uses(who.user_id)
    assert uses == {who.token: app.leader.wall_ms()}
    # A token revoked in the meantime does not block the write.
    await app.entry.tokens.authenticate(token)
    (row,) = await app.leader.metadata.user_tokens(who.user_id)
    await app.leader.metadata.commit([], [row])
    await flush_token_uses(app.entry)


# The own account


async def test_a_new_password_ends_the_other_sessions(app: AppHarness) -> None:
    first = await register(app, "dan")
    second = (await log_in(app, "dan"))["token"]
    body = {"password": "wrong", "new_password": "another horse"}
    await expect_error(app, INVALID_FORM, first, "update_my_user", body)
    await expect_error(
        app, INVALID_FORM, first, "update_my_user", {"new_password": "another horse"}
    )
    app.take_events()
    changed = await call_with_token(app, first, "update_my_user", {**body, "password": PASSWORD})
    assert app.take_events() == ["AUTH_SESSION_CHANGE"]
    assert await app.entry.tokens.authenticate(first) is None
    assert await app.entry.tokens.authenticate(second) is None
    assert (await call_with_token(app, changed["token"], "get_my_user"))["id"] == changed["id"]
    await log_in(app, "dan", "another horse")


async def test_a_new_username_is_announced_in_every_guild_of_the_user(app: AppHarness) -> None:
    invite = await app.call("create_channel_invite", ANN, {}, channel_id=TEXT)
    token = await register(app, "dan", invite=invite["code"])
    app.take_events()
    body = {"username": "Daniel", "password": PASSWORD}
    await expect_error(app, INVALID_FORM, token, "update_my_user", {"username": "daniel"})
    changed = await call_with_token(app, token, "update_my_user", body)
    assert changed["username"] == "daniel"
    assert "token" not in changed
    assert app.take_events() == ["USER_UPDATE", "GUILD_MEMBER_UPDATE"]
    result = await app.call("get_guild_member", BOB, guild_id=GUILD, user_id=int(changed["id"]))
    assert result["user"]["username"] == "daniel"
    await call_with_token(app, token, "update_my_user", {"username": "dan", "password": PASSWORD})
    await expect_error(app, RATE_LIMITED, token, "update_my_user", {**body, "username": "danny"})
    # Setting the current name again does not count against the rate limit.
    await call_with_token(app, token, "update_my_user", {"username": "dan", "global_name": "Dan!"})
    for name in ("ann", "everyone"):
        wish = {"username": name, "password": PASSWORD}
        await expect_error(app, INVALID_FORM, token, "update_my_user", wish)


async def test_a_profile_is_visible_only_with_a_shared_guild_or_dm(app: AppHarness) -> None:
    dan, eve = await register(app, "dan"), await register(app, "eve")
    me = int((await call_with_token(app, dan, "get_my_user"))["id"])
    reported = {"bio": "I am Dan", "pronouns": "he", "accent_color": 255}
    app.take_events()
    assert (await call_with_token(app, dan, "update_my_profile", reported))["bio"] == "I am Dan"
    assert app.take_events() == ["USER_UPDATE"]
    mine = await call_with_token(app, dan, "get_my_user")
    assert {**mine, **reported} == mine
    query = OPERATIONS["get_user_profile"].query
    assert query is not None

    async def look(token: str, user_id: int) -> Any:
        who = await app.entry.tokens.authenticate(token)
        assert who is not None
        at = {"user_id": user_id}
        return await dispatch_operation(
            app.entry, OPERATIONS["get_user_profile"], who, at, None, query()
        )

    with pytest.raises(ApiError) as caught:
        await look(eve, me)
    assert caught.value.error is MISSING_ACCESS
    await call_with_token(app, eve, "create_dm", {"recipient_id": me})
    shown = msgspec.json.decode(msgspec.json.encode((await look(eve, me)).value))
    assert shown["user_profile"]["bio"] == "I am Dan"
    assert shown["mutual_guilds"] == []
    for token in (dan, eve):
        who = await app.entry.tokens.authenticate(token)
        assert who is not None
        invite = await app.call("create_channel_invite", ANN, {}, channel_id=TEXT)
        await call_with_token(app, token, "accept_invite", code=invite["code"])
    shown = msgspec.json.decode(msgspec.json.encode((await look(eve, me)).value))
    assert shown["mutual_guilds"] == [{"id": str(GUILD), "nick": None}]


async def test_bots_can_change_only_their_name(app: AppHarness) -> None:
    bot = User(id=4001, username="pinger", bot=True, skeleton="pinger")
    await app.leader.save([bot])
    app.bots.add(bot.id)
    changed = await app.call("update_my_user", bot.id, {"username": "Mein Bot ☺"})
    assert changed["username"] == "mein bot ☺"
    await app.call("update_my_user", bot.id, {})
    app.take_events()
    await app.expect_error(USERS_ONLY, "update_my_user", bot.id, {"global_name": "x"})
    await app.expect_error(INVALID_FORM, "update_my_user", bot.id, {"username": "ann"})


# Disabling and deleting accounts


async def test_a_disabled_account_returns_with_undelete(app: AppHarness) -> None:
    token = await register(app, "dan")
    await expect_error(app, INVALID_FORM, token, "disable_my_account", {"password": "wrong"})
    app.commits.clear()
    await call_with_token(app, token, "disable_my_account", {"password": PASSWORD})
    assert any(isinstance(n, Token) for commit in app.commits for n in commit.delete)
    assert await app.entry.tokens.authenticate(token) is None
    body = {"login": "dan", "password": PASSWORD}
    await expect_error(app, ACCOUNT_DISABLED, None, "login", body)
    token = (await call_with_token(app, None, "login", {**body, "undelete": True}))["token"]
    assert (await call_with_token(app, token, "get_my_user"))["username"] == "dan"
    await log_in(app, "dan")


async def leaver(app: AppHarness) -> tuple[str, int]:
    """Create dan: a member with messages, a DM, a group DM, a bot and all personal data."""
    invite = await app.call("create_channel_invite", ANN, {}, channel_id=TEXT)
    token = await register(app, "dan", invite=invite["code"])
    me = int((await call_with_token(app, token, "get_my_user"))["id"])
    token = (await enable_totp(app, token))["token"]
    await call_with_token(app, token, "update_my_profile", {"bio": "hello"})
    await call_with_token(app, token, "create_message", {"content": "I was here"}, channel_id=TEXT)
    await app.leader.save(
        [
            User(id=4001, username="pinger", bot=True, skeleton="pinger"),
            Application(id=4001, bot_id=4001, owner_id=me, name="Pinger"),
            Token(hash=b"bot", user_id=4001, created_at_ms=0),
            Member(guild_id=GUILD, user_id=4001, joined_at_ms=0),
        ]
    )
    return token, me


async def test_deleting_an_account_keeps_its_messages(app: AppHarness) -> None:
    token, me = await leaver(app)
    dm = await call_with_token(app, token, "create_dm", {"recipient_id": BOB})
    store = app.leader.metadata
    own = await call_with_token(app, token, "create_my_guild", {"name": "Mine"})
    await expect_error(app, OWNS_GUILDS, token, "delete_my_account", {"password": PASSWORD})
    await call_with_token(
        app, token, "delete_guild", {"password": PASSWORD}, guild_id=int(own["id"])
    )
    await expect_error(app, INVALID_FORM, token, "delete_my_account", {"password": "wrong"})
    app.take_events()
    await call_with_token(app, token, "delete_my_account", {"password": PASSWORD})
    assert "GUILD_MEMBER_REMOVE" in app.take_events()
    assert await app.entry.tokens.authenticate(token) is None
    for user_id in (me, 4001):
        (left,) = await store.users([user_id])
        assert left.username == f"deleted_user_{user_id:x}"
        assert left.skeleton is left.global_name is None
        assert await store.user_guild_ids(user_id) == []
        assert await store.user_tokens(user_id) == []
        assert await store.second_factor(user_id) is None
        assert await store.recovery_codes(user_id) == []
    assert await store.credential(me) is None
    assert await store.bot_application(4001) is None
    account = await store.account(me)
    assert account is not None
    assert account.bio == ""
    assert me not in (await app.snapshot()).members
    (message,) = [
        item
        for item in await app.call("list_messages", BOB, channel_id=TEXT)
        if item["content"] == "I was here"
    ]
    assert message["author"]["username"] == f"deleted_user_{me:x}"
    result = await app.call("get_channel", BOB, channel_id=int(dm["id"]))
    assert [recipient["id"] for recipient in result["recipients"]] == [str(me)]
    await expect_error(app, INVALID_FORM, None, "login", {"login": "dan", "password": PASSWORD})
    # The username is free again, and deleting the account twice fails.
    assert await register(app, "dan")
    assert await store.check() == []
    with pytest.raises(ApiError):
        await operate(app, "delete_user", {"user": str(me)})


async def test_the_operator_can_delete_a_user_with_all_messages(app: AppHarness) -> None:
    _, me = await leaver(app)
    await app.call("create_message", BOB, {"content": "I stay"}, channel_id=TEXT)
    await operate(app, "delete_user", {"user": "dan", "purge": True})
    texts = [item["content"] for item in await app.call("list_messages", BOB, channel_id=TEXT)]
    assert "I stay" in texts
    assert "I was here" not in texts
    assert await app.leader.metadata.user_guild_ids(me) == []


async def test_an_interrupted_deletion_continues_after_a_restart(app: AppHarness) -> None:
    _, me = await leaver(app)
    store = app.leader.metadata
    await store.commit([Account(user_id=item, disabled=DELETED) for item in (me, 4001)], [])
    assert await store.pending_deletions() == [4001, me]
    await app.run_job(finish_deletions)
    assert await store.pending_deletions() == []
    assert await store.user_guild_ids(me) == await store.user_guild_ids(4001) == []
    assert await store.credential(me) is None


async def test_the_operator_suspends_and_restores_accounts(app: AppHarness) -> None:
    token = await register(app, "dan")
    await operate(app, "suspend_user", {"user": "dan"})
    assert await app.entry.tokens.authenticate(token) is None
    body = {"login": "dan", "password": PASSWORD, "undelete": True}
    await expect_error(app, ACCOUNT_DISABLED, None, "login", body)
    with pytest.raises(ApiError) as caught:
        await operate(app, "create_token", {"user": "dan"})
    assert caught.value.error is ACCOUNT_DISABLED
    await operate(app, "restore_user", {"user": "dan"})
    assert (await log_in(app, "dan"))["token"]
