"""Accounts: passwords, log-in, sessions, changes and deletion."""

import asyncio
import itertools
import threading
from typing import Any
from unicodedata import normalize

import msgspec
import pytest

from hearth.actions.operator.departures import finish_deletions
from hearth.actions.people import auth
from hearth.actions.people.ended_sessions import KEPT_MS, trim_ended
from hearth.actions.people.sessions import id_hash, write_uses
from hearth.core.account_errors import INVALID_MFA_TICKET
from hearth.core.errors import (
    ACCOUNT_DISABLED,
    INVALID_FORM,
    MISSING_ACCESS,
    OWNS_GUILDS,
    RATE_LIMITED,
    USERS_ONLY,
    Refused,
)
from hearth.core.models.accounts import DELETED, SUSPENDED, Account
from hearth.core.models.members import Member
from hearth.core.models.users import Application, Credential, Token, User
from hearth.core.operations import OPERATIONS
from hearth.core.totp import PERIOD_S
from hearth.world.gate import call
from tests.actions.accounts import (
    PASSWORD,
    code,
    code_of,
    do,
    enable,
    join,
    log_in,
    operate,
    refused,
)
from tests.actions.house import ANN, BOB, GUILD, TEXT, House

# Passwords in different Unicode forms

FORMS = ["grün 각 Ångström", normalize("NFD", "grün 각 Ångström")]


@pytest.mark.parametrize(("typed", "later"), [FORMS, FORMS[::-1]])
async def test_a_password_matches_in_every_unicode_form(
    house: House, typed: str, later: str
) -> None:
    assert typed != later
    house.entry.settings.registration = "open"
    token = (await do(house, None, "register", {"username": "dan", "password": typed}))["token"]
    assert (await log_in(house, "dan", later))["token"]
    change = {"password": later, "new_password": typed + "!"}
    token = (await do(house, token, "update_my_user", change))["token"]
    assert (await log_in(house, "dan", later + "!"))["token"]
    me = int((await do(house, token, "get_my_user"))["id"])
    reset = {"token": await code_of(house.entry, "reset", me), "password": typed + "?"}
    await do(house, None, "reset_password", reset)
    assert (await log_in(house, "dan", later + "?"))["token"]
    await refused(house, INVALID_FORM, None, "login", {"login": "dan", "password": "grun"})


@pytest.mark.parametrize("later", FORMS)
async def test_an_older_hash_is_accepted_and_replaced(house: House, later: str) -> None:
    token = await join(house, "dan")
    me = int((await do(house, token, "get_my_user"))["id"])
    # Older versions hashed the password exactly as typed.
    old = Credential(user_id=me, password_hash=auth._hasher.hash(FORMS[1]))
    await house.owner.write([old])
    await enable(house, token, later)
    shown = await log_in(house, "dan", later)
    new = await house.owner.directory.credential(me)
    assert new is not None
    assert auth._hasher.verify(new.password_hash, FORMS[0])
    # The two-factor ticket belongs to the new hash.
    house.clock.seconds += PERIOD_S
    body = {"ticket": shown["ticket"], "code": code(house)}
    assert (await do(house, None, "login_with_totp", body))["token"]


async def test_a_ticket_does_not_outlive_the_password_that_it_proves(
    house: House, monkeypatch: pytest.MonkeyPatch
) -> None:
    token = await join(house, "dan")
    me = int((await do(house, token, "get_my_user"))["id"])
    await house.owner.write([Credential(user_id=me, password_hash=auth._hasher.hash(FORMS[1]))])
    await enable(house, token, FORMS[0])
    await house.owner.write([Credential(user_id=me, password_hash=auth._hasher.hash(FORMS[1]))])
    hash_password = auth.hash_password

    async def slowly(password: str) -> str:
        # Meanwhile, the person sets another password.
        await house.owner.write([Credential(user_id=me, password_hash=await hash_password("new"))])
        return await hash_password(password)

    monkeypatch.setattr(auth, "hash_password", slowly)
    shown = await log_in(house, "dan", FORMS[0])
    house.clock.seconds += PERIOD_S
    body = {"ticket": shown["ticket"], "code": code(house)}
    await refused(house, INVALID_MFA_TICKET, None, "login_with_totp", body)


# Log-in


async def test_failed_logins_increase_the_wait(house: House) -> None:
    await join(house, "dan")
    waits: list[float] = []
    for i in range(9):
        params = {"address": f"10.0.0.{i}"}
        try:
            await log_in(house, "dan", "wrong", **params)
        except Refused as error:
            if error.error is RATE_LIMITED:
                waits.append(error.more["retry_after"])
                house.clock.seconds += error.more["retry_after"]
                with pytest.raises(Refused):
                    await log_in(house, "dan", "wrong", **params)
    assert waits == [1.0, 2.0, 4.0, 8.0]
    # From an unknown address even the right password must wait.
    with pytest.raises(Refused) as caught:
        await log_in(house, "dan", address="10.9.9.9")
    assert caught.value.error is RATE_LIMITED


async def test_failed_logins_elsewhere_do_not_lock_out_a_known_address(house: House) -> None:
    await join(house, "dan")
    await log_in(house, "dan", address="10.0.0.1")
    for i in range(20):
        with pytest.raises(Refused):
            await log_in(house, "dan", "wrong", address=f"10.1.0.{i}")
    with pytest.raises(Refused):
        await log_in(house, "dan", address="10.2.0.1")
    assert (await log_in(house, "dan", address="10.0.0.1"))["token"]


async def test_an_address_that_tries_many_usernames_must_wait(house: House) -> None:
    await join(house, "dan")
    for i in range(10):
        with pytest.raises(Refused) as caught:
            await log_in(house, f"name{i}", "wrong", address="10.0.0.1")
        assert caught.value.error is INVALID_FORM
    with pytest.raises(Refused) as caught:
        await log_in(house, "dan", address="10.0.0.1")
    assert caught.value.error is RATE_LIMITED
    assert (await log_in(house, "dan", address="10.0.0.2"))["token"]


async def test_logins_are_refused_when_too_many_wait_for_hashing(
    house: House, monkeypatch: pytest.MonkeyPatch
) -> None:
    await join(house, "dan")
    verify, all_are_here = auth._verify, threading.Event()

    def late(password_hash: str, password: str) -> bool:
        assert all_are_here.wait(60)
        return verify(password_hash, password)

    monkeypatch.setattr(auth, "_verify", late)
    asked = [
        asyncio.ensure_future(log_in(house, f"n{i}", "wrong")) for i in range(auth.MOST_WAITING + 5)
    ]
    for each in itertools.islice(asyncio.as_completed(asked), 5):
        with pytest.raises(Refused):
            await each
    all_are_here.set()
    done = await asyncio.gather(*asked, return_exceptions=True)
    errors = [each.error for each in done if isinstance(each, Refused)]
    assert errors.count(RATE_LIMITED) == 5
    assert errors.count(INVALID_FORM) == auth.MOST_WAITING


async def test_a_suspended_account_cannot_log_in(house: House) -> None:
    token = await join(house, "dan")
    me = int((await do(house, token, "get_my_user"))["id"])
    await house.owner.save([Account(user_id=me, disabled=SUSPENDED)])
    body = {"login": "dan", "password": PASSWORD, "undelete": True}
    await refused(house, ACCOUNT_DISABLED, None, "login", body)
    await refused(house, INVALID_FORM, None, "login", {**body, "password": "wrong"})


# Sessions


async def test_users_list_and_end_their_sessions(house: House) -> None:
    first = await join(house, "dan")
    params = {"address": "10.0.0.1", "agent": "Mozilla/5.0 (X11; Linux) Firefox/140"}
    second = (await log_in(house, "dan", **params))["token"]
    assert (await do(house, first, "get_my_user"))["username"] == "dan"
    shown = (await do(house, second, "list_auth_sessions"))["user_sessions"]
    assert len(shown) == 2
    assert {"os": "Linux", "platform": "Firefox", "location": None} in [
        each["client_info"] for each in shown
    ]
    assert "10.0.0.1" not in repr(shown)
    known = await house.entry.tokens.authenticate(first)
    assert known is not None
    gone = id_hash(known.token)
    body = {"session_id_hashes": [gone, "x"]}
    error = await refused(house, INVALID_FORM, second, "logout_auth_sessions", body)
    assert error.more["errors"]["session_id_hashes"].keys() == {"1"}
    house.commits.clear()
    await do(house, second, "logout_auth_sessions", {"session_id_hashes": [gone]})
    assert [noun.hash for each in house.commits for noun in each.delete] == [known.token]
    assert await house.entry.tokens.authenticate(first) is None
    assert len((await do(house, second, "list_auth_sessions"))["user_sessions"]) == 1
    # The device learns that somebody ended its session. The server may also have lost one.
    for token, ended in ((first, True), (second, False), ("unknown", False)):
        answer = await do(house, second, "check_ended_session", {"token": token})
        assert answer == {"ended": ended}
    house.clock.seconds += KEPT_MS / 1000
    await trim_ended(house.owner)
    answer = await do(house, second, "check_ended_session", {"token": first})
    assert answer == {"ended": False}


async def test_users_cannot_end_sessions_of_others(house: House) -> None:
    dan, eve = await join(house, "dan"), await join(house, "eve")
    known = await house.entry.tokens.authenticate(eve)
    assert known is not None
    body = {"session_id_hashes": [id_hash(known.token)]}
    await refused(house, INVALID_FORM, dan, "logout_auth_sessions", body)
    assert await house.entry.tokens.authenticate(eve) is not None


async def test_the_last_use_of_a_token_is_saved(house: House) -> None:
    token = await join(house, "dan")
    house.clock.seconds += 3600
    who = await house.entry.tokens.authenticate(token)
    assert who is not None
    await write_uses(house.entry)
    uses = await house.owner.directory.token_uses(who.user_id)
    assert uses == {who.token: house.owner.wall_ms()}
    # A token revoked in the meantime does not block the write.
    await house.entry.tokens.authenticate(token)
    (row,) = await house.owner.directory.tokens_of(who.user_id)
    await house.owner.directory.commit([], [row])
    await write_uses(house.entry)


# The own account


async def test_a_new_password_ends_the_other_sessions(house: House) -> None:
    first = await join(house, "dan")
    second = (await log_in(house, "dan"))["token"]
    body = {"password": "wrong", "new_password": "another horse"}
    await refused(house, INVALID_FORM, first, "update_my_user", body)
    await refused(house, INVALID_FORM, first, "update_my_user", {"new_password": "another horse"})
    house.told()
    changed = await do(house, first, "update_my_user", {**body, "password": PASSWORD})
    assert house.told() == ["AUTH_SESSION_CHANGE"]
    assert await house.entry.tokens.authenticate(first) is None
    assert await house.entry.tokens.authenticate(second) is None
    assert (await do(house, changed["token"], "get_my_user"))["id"] == changed["id"]
    await log_in(house, "dan", "another horse")


async def test_a_new_username_is_announced_in_every_guild_of_the_user(house: House) -> None:
    invite = await house.call("create_channel_invite", ANN, {}, channel_id=TEXT)
    token = await join(house, "dan", invite=invite["code"])
    house.told()
    body = {"username": "Daniel", "password": PASSWORD}
    await refused(house, INVALID_FORM, token, "update_my_user", {"username": "daniel"})
    changed = await do(house, token, "update_my_user", body)
    assert changed["username"] == "daniel"
    assert "token" not in changed
    assert house.told() == ["USER_UPDATE", "GUILD_MEMBER_UPDATE"]
    shown = await house.call("get_guild_member", BOB, guild_id=GUILD, user_id=int(changed["id"]))
    assert shown["user"]["username"] == "daniel"
    await do(house, token, "update_my_user", {"username": "dan", "password": PASSWORD})
    await refused(house, RATE_LIMITED, token, "update_my_user", {**body, "username": "danny"})
    # Setting the current name again does not count against the rate limit.
    await do(house, token, "update_my_user", {"username": "dan", "global_name": "Dan!"})
    for name in ("ann", "everyone"):
        wish = {"username": name, "password": PASSWORD}
        await refused(house, INVALID_FORM, token, "update_my_user", wish)


async def test_a_profile_is_visible_only_with_a_shared_guild_or_dm(house: House) -> None:
    dan, eve = await join(house, "dan"), await join(house, "eve")
    me = int((await do(house, dan, "get_my_user"))["id"])
    said = {"bio": "I am Dan", "pronouns": "he", "accent_color": 255}
    house.told()
    assert (await do(house, dan, "update_my_profile", said))["bio"] == "I am Dan"
    assert house.told() == ["USER_UPDATE"]
    mine = await do(house, dan, "get_my_user")
    assert {**mine, **said} == mine
    query = OPERATIONS["get_user_profile"].query
    assert query is not None

    async def look(token: str, user_id: int) -> Any:
        who = await house.entry.tokens.authenticate(token)
        assert who is not None
        at = {"user_id": user_id}
        return await call(house.entry, OPERATIONS["get_user_profile"], who, at, None, query())

    with pytest.raises(Refused) as caught:
        await look(eve, me)
    assert caught.value.error is MISSING_ACCESS
    await do(house, eve, "create_dm", {"recipient_id": me})
    shown = msgspec.json.decode(msgspec.json.encode((await look(eve, me)).value))
    assert shown["user_profile"]["bio"] == "I am Dan"
    assert shown["mutual_guilds"] == []
    for token in (dan, eve):
        who = await house.entry.tokens.authenticate(token)
        assert who is not None
        invite = await house.call("create_channel_invite", ANN, {}, channel_id=TEXT)
        await do(house, token, "accept_invite", code=invite["code"])
    shown = msgspec.json.decode(msgspec.json.encode((await look(eve, me)).value))
    assert shown["mutual_guilds"] == [{"id": str(GUILD), "nick": None}]


async def test_bots_can_change_only_their_name(house: House) -> None:
    bot = User(id=4001, username="pinger", bot=True, skeleton="pinger")
    await house.owner.save([bot])
    house.bots.add(bot.id)
    changed = await house.call("update_my_user", bot.id, {"username": "Mein Bot ☺"})
    assert changed["username"] == "mein bot ☺"
    await house.call("update_my_user", bot.id, {})
    house.told()
    await house.refused(USERS_ONLY, "update_my_user", bot.id, {"global_name": "x"})
    await house.refused(INVALID_FORM, "update_my_user", bot.id, {"username": "ann"})


# Disabling and deleting accounts


async def test_a_disabled_account_returns_with_undelete(house: House) -> None:
    token = await join(house, "dan")
    await refused(house, INVALID_FORM, token, "disable_my_account", {"password": "wrong"})
    house.commits.clear()
    await do(house, token, "disable_my_account", {"password": PASSWORD})
    assert any(isinstance(n, Token) for each in house.commits for n in each.delete)
    assert await house.entry.tokens.authenticate(token) is None
    body = {"login": "dan", "password": PASSWORD}
    await refused(house, ACCOUNT_DISABLED, None, "login", body)
    token = (await do(house, None, "login", {**body, "undelete": True}))["token"]
    assert (await do(house, token, "get_my_user"))["username"] == "dan"
    await log_in(house, "dan")


async def leaver(house: House) -> tuple[str, int]:
    """Create dan: a member with messages, a DM, a group DM, a bot and all personal data."""
    invite = await house.call("create_channel_invite", ANN, {}, channel_id=TEXT)
    token = await join(house, "dan", invite=invite["code"])
    me = int((await do(house, token, "get_my_user"))["id"])
    token = (await enable(house, token))["token"]
    await do(house, token, "update_my_profile", {"bio": "hello"})
    await do(house, token, "create_message", {"content": "I was here"}, channel_id=TEXT)
    await house.owner.save(
        [
            User(id=4001, username="pinger", bot=True, skeleton="pinger"),
            Application(id=4001, bot_id=4001, owner_id=me, name="Pinger"),
            Token(hash=b"bot", user_id=4001, created_at_ms=0),
            Member(guild_id=GUILD, user_id=4001, joined_at_ms=0),
        ]
    )
    return token, me


async def test_deleting_an_account_keeps_its_messages(house: House) -> None:
    token, me = await leaver(house)
    dm = await do(house, token, "create_dm", {"recipient_id": BOB})
    directory = house.owner.directory
    own = await do(house, token, "create_my_guild", {"name": "Mine"})
    await refused(house, OWNS_GUILDS, token, "delete_my_account", {"password": PASSWORD})
    await do(house, token, "delete_guild", guild_id=int(own["id"]))
    await refused(house, INVALID_FORM, token, "delete_my_account", {"password": "wrong"})
    house.told()
    await do(house, token, "delete_my_account", {"password": PASSWORD})
    assert "GUILD_MEMBER_REMOVE" in house.told()
    assert await house.entry.tokens.authenticate(token) is None
    for user_id in (me, 4001):
        (left,) = await directory.users([user_id])
        assert left.username == f"deleted_user_{user_id:x}"
        assert left.skeleton is left.global_name is None
        assert await directory.guilds_of(user_id) == []
        assert await directory.tokens_of(user_id) == []
        assert await directory.second_factor(user_id) is None
        assert await directory.recovery_codes(user_id) == []
    assert await directory.credential(me) is None
    assert await directory.application_of(4001) is None
    account = await directory.account(me)
    assert account is not None
    assert account.bio == ""
    assert me not in (await house.snapshot()).members
    (message,) = [
        each
        for each in await house.call("list_messages", BOB, channel_id=TEXT)
        if each["content"] == "I was here"
    ]
    assert message["author"]["username"] == f"deleted_user_{me:x}"
    shown = await house.call("get_channel", BOB, channel_id=int(dm["id"]))
    assert [each["id"] for each in shown["recipients"]] == [str(me)]
    await refused(house, INVALID_FORM, None, "login", {"login": "dan", "password": PASSWORD})
    # The username is free again, and deleting the account twice fails.
    assert await join(house, "dan")
    assert await directory.check() == []
    with pytest.raises(Refused):
        await operate(house, "delete_user", {"user": str(me)})


async def test_the_operator_can_delete_a_user_with_all_messages(house: House) -> None:
    _, me = await leaver(house)
    await house.call("create_message", BOB, {"content": "I stay"}, channel_id=TEXT)
    await operate(house, "delete_user", {"user": "dan", "purge": True})
    texts = [each["content"] for each in await house.call("list_messages", BOB, channel_id=TEXT)]
    assert "I stay" in texts
    assert "I was here" not in texts
    assert await house.owner.directory.guilds_of(me) == []


async def test_an_interrupted_deletion_continues_after_a_restart(house: House) -> None:
    _, me = await leaver(house)
    directory = house.owner.directory
    await directory.commit([Account(user_id=each, disabled=DELETED) for each in (me, 4001)], [])
    assert await directory.departing() == [4001, me]
    await finish_deletions(house.owner)
    assert await directory.departing() == []
    assert await directory.guilds_of(me) == await directory.guilds_of(4001) == []
    assert await directory.credential(me) is None


async def test_the_operator_suspends_and_restores_accounts(house: House) -> None:
    token = await join(house, "dan")
    await operate(house, "suspend_user", {"user": "dan"})
    assert await house.entry.tokens.authenticate(token) is None
    body = {"login": "dan", "password": PASSWORD, "undelete": True}
    await refused(house, ACCOUNT_DISABLED, None, "login", body)
    with pytest.raises(Refused) as caught:
        await operate(house, "create_token", {"user": "dan"})
    assert caught.value.error is ACCOUNT_DISABLED
    await operate(house, "restore_user", {"user": "dan"})
    assert (await log_in(house, "dan"))["token"]
