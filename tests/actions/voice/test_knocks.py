"""Guest links, knocks, and a guest's account from the admission to its end."""

from contextlib import suppress
from hashlib import sha256
from itertools import count
from math import inf
from typing import Any

import pytest

from hearth.actions.operator.guest_accounts import GUEST_GRACE_S, end_guest_visits, erase_guest
from hearth.actions.users.auth.passwords import make_credential
from hearth.actions.users.auth.tokens import hash_ip_address
from hearth.actions.users.guests import knocks
from hearth.config.sections import RegistrationConfig
from hearth.core import errors
from hearth.core.errors import ApiError, ErrorSpec
from hearth.core.guilds.members import Hold
from hearth.core.operations import SYSTEM
from hearth.core.permissions import P
from hearth.core.serialization import timestamp
from hearth.core.users.models import Credential, User
from hearth.core.voice.guests import GuestKnocksUpdate
from hearth.runtime.dispatch import dispatch
from tests.support.actions.accounts import PASSWORD, call_with_token, field_error, log_in
from tests.support.actions.app import ANN, BOB, CAT, GUILD, TEXT, AppHarness
from tests.support.actions.automod import NAMES, rule
from tests.support.actions.crashes import KillSwitch, restart
from tests.support.actions.ownership import proof
from tests.support.actions.voice_states import WHERE, channel, grant, send_voice_state

KEY = "k" * 22
HOME, ELSEWHERE = "93.184.216.34", "93.184.216.35"
LINK = "create_channel_invite"


class Call:
    """A voice channel with bob in it, and a guest link."""

    def __init__(self, app: AppHarness) -> None:
        self.app, self.id, self.code = app, 0, ""

    async def new_link(self, who: int = ANN, **fields: Any) -> None:
        body = {"flags": 1, "unique": True, **fields}
        self.code = (await self.app.call(LINK, who, body, channel_id=self.id))["code"]
        self.app.take_events()

    async def knock(self, key: str = KEY, name: str = "Gus", address: str = HOME) -> Any:
        body = {"key": key, "name": name}
        return await call_with_token(self.app, None, "knock", body, code=self.code, address=address)

    async def refusal(self, *args: str, **fields: str) -> ErrorSpec:
        with pytest.raises(ApiError) as caught:
            await self.knock(*args, **fields)
        return caught.value.error

    def announced(self) -> list[GuestKnocksUpdate]:
        events = [event for commit in self.app.commits for event in commit.events]
        self.app.take_events()
        return [event for event in events if type(event) is GuestKnocksUpdate]

    async def wait(self, key: str = KEY, name: str = "Gus") -> dict[str, Any]:
        """Knock, and return the path of the hosts' answer."""
        assert (await self.knock(key, name))["state"] == "waiting"
        return {"channel_id": self.id, "knock": self.announced()[-1].knocks[-1].id}

    async def admit(self, key: str = KEY, name: str = "Gus") -> tuple[int, str]:
        """Let a guest into the call, and return their ID and token."""
        await self.app.call("admit_guest", BOB, **await self.wait(key, name))
        token = (await self.knock(key))["token"]
        caller = await self.app.entry.tokens.authenticate(token)
        assert caller is not None
        assert caller.guest
        self.app.principals[caller.user_id] = caller
        await send_voice_state(self.app, caller.user_id, self.id)
        self.app.take_events()
        return caller.user_id, token

    async def change(self, **fields: Any) -> None:
        await self.app.call("update_channel", ANN, fields, channel_id=self.id)


@pytest.fixture
async def call(app: AppHarness) -> Call:
    call = Call(app)
    call.id = await channel(app)
    await send_voice_state(app, BOB, call.id)
    await call.new_link()
    return call


def configure(app: AppHarness, **settings: Any) -> None:
    for runtime in (app.entry, *app.leaders):
        for name, value in settings.items():
            setattr(runtime.settings, name, value)


async def sweep(app: AppHarness, seconds: float = 0) -> None:
    await app.run_job(end_guest_visits)
    app.clock.seconds += seconds
    await app.run_job(end_guest_visits)
    app.take_events()


async def stored_user(app: AppHarness, user_id: int) -> User:
    return (await app.leader.metadata.users([user_id]))[0]


async def assert_gone(app: AppHarness, user_id: int, token: str) -> None:
    assert await app.entry.tokens.authenticate(token) is None
    user = await stored_user(app, user_id)
    assert (user.is_deleted, user.global_name) == (True, None)
    assert await app.leader.metadata.get_guest_visit(user_id) is None
    assert await app.leader.metadata.user_guild_ids(user_id) == []


async def ordinary_invite(app: AppHarness, **fields: Any) -> dict[str, str]:
    invite = await app.call(LINK, ANN, fields, channel_id=TEXT)
    return {"username": "gus", "password": PASSWORD, "invite": invite["code"]}


# Confinement


async def test_a_muted_member_cannot_return_as_their_own_guest(call: Call) -> None:
    body = {"mute": True, "deaf": True}
    await call.app.call("update_guild_member", ANN, body, guild_id=GUILD, user_id=BOB)
    user_id, _ = await call.admit()
    guest = (await call.app.snapshot()).members[user_id]
    assert (guest.mute, guest.deaf) == (True, True)


async def test_the_previous_release_cannot_find_a_guests_token(call: Call) -> None:
    _, token = await call.admit()
    assert await call.app.leader.metadata.token(sha256(token.encode()).digest()) is None


# Links


@pytest.mark.parametrize(
    ("fields", "expected"),
    [
        ({}, True),
        ({"mode": "open"}, True),
        ({"mode": "closed"}, False),
        ({"sso_only": True}, False),
        ({"mode": "closed", "guests": "on"}, True),
        ({"guests": "off"}, False),
    ],
)
def test_closed_servers_start_without_guests(fields: dict[str, Any], *, expected: bool) -> None:
    assert RegistrationConfig(**fields).allows_guests is expected


async def test_a_link_needs_its_permission_and_a_plain_voice_channel(
    app: AppHarness, call: Call
) -> None:
    link = {"flags": 1}
    configure(app, scale=10)
    await app.expect_error(errors.MISSING_PERMISSIONS, LINK, BOB, link, channel_id=call.id)
    for fields in {"type": 0}, {"type": 13}, {"nsfw": True}, {"creates_rooms": True}:
        other = await channel(app, **fields)
        await app.expect_error(errors.GUESTS_NOT_ALLOWED, LINK, ANN, link, channel_id=other)
    for more in (
        {"max_age": 0},
        {"max_age": 7 * 86_400 + 1},
        {"temporary": True},
        {"role_ids": [str(GUILD)]},
        {"target_user_ids": [str(BOB)]},
    ):
        await app.expect_error(errors.INVALID_FORM, LINK, ANN, link | more, channel_id=call.id)
    configure(app, guest_links=False)
    await app.expect_error(errors.GUESTS_NOT_ALLOWED, LINK, ANN, link, channel_id=call.id)


async def test_links_and_invites_do_not_stand_in_for_each_other(
    app: AppHarness, call: Call
) -> None:
    shown = await app.call("invite_resolve", BOB, query={"with_counts": "1"}, code=call.code)
    assert shown["flags"] == 1
    assert "approximate_member_count" not in shown
    await app.call("leave_guild", CAT, **WHERE)
    app.take_events()
    await app.expect_error(errors.GUEST_LINK, "accept_invite", CAT, code=call.code)
    form = {"username": "gus", "password": PASSWORD, "invite": call.code}
    await app.expect_error(errors.GUEST_LINK, "register", CAT, form)
    call.code = (await app.call(LINK, ANN, channel_id=call.id))["code"]
    assert await call.refusal() is errors.UNKNOWN_INVITE


@pytest.mark.parametrize(
    "cause", ["expiry", "revoked", "demoted", "left", "switch", "nsfw", "paused", "raid"]
)
async def test_a_closed_link_stops_knocks_and_admissions(
    app: AppHarness, call: Call, cause: str
) -> None:
    offer = {"type": 1, "allow": str(P.INVITE_GUESTS)}
    rights = {"channel_id": call.id, "overwrite_id": CAT}
    await app.call("set_channel_permission_overwrite", ANN, offer, **rights)
    await call.new_link(CAT, max_age=60)
    path = await call.wait()
    error = errors.INVITES_PAUSED if cause in ("paused", "raid") else errors.UNKNOWN_INVITE
    later = timestamp(app.leader.wall_ms() + 600_000)
    match cause:
        case "expiry":
            app.clock.seconds += 60
        case "revoked":
            await app.call("invite_revoke", ANN, code=call.code)
        case "demoted":
            await app.call("delete_channel_permission_overwrite", ANN, **rights)
        case "left":
            await app.call("leave_guild", CAT, **WHERE)
        case "switch":
            configure(app, guest_links=False)
        case "nsfw":
            await call.change(nsfw=True)
        case "paused":
            body = {"invites_disabled_until": later}
            await app.call("update_guild_incident_actions", ANN, body, **WHERE)
        case _:
            await app.call("update_raid_protection", ANN, {"active": True}, **WHERE)
    app.take_events()
    assert await call.refusal() is error
    assert await call.refusal("n" * 22) is error
    await app.expect_error(error, "admit_guest", BOB, **path)
    await app.run_job(end_guest_visits)
    assert [each.knocks for each in call.announced()] == [[]]


async def test_a_link_gets_no_list_of_users_later(app: AppHarness, call: Call) -> None:
    body = {"target_users_file": f"user_id\n{BOB}"}
    name = "update_invite_target_users"
    await app.expect_error(errors.GUEST_LINK, name, ANN, body, code=call.code)


async def test_a_locked_room_takes_no_knocks(app: AppHarness, call: Call) -> None:
    await send_voice_state(app, BOB, await channel(app, creates_rooms=True))
    call.id = (await app.snapshot()).voice_states[BOB].channel_id
    await call.new_link()
    await call.wait()
    await app.call("update_temporary_channel", BOB, {"locked": True}, channel_id=call.id)
    assert await call.refusal() is errors.UNKNOWN_INVITE


# Knocks


async def test_repeated_requests_make_one_knock_and_one_account(
    app: AppHarness, call: Call
) -> None:
    await call.new_link(max_uses=1)
    before = await app.state()
    path, second = await call.wait(), await call.wait("2" * 22)
    assert await call.knock() == {"state": "waiting", "has_host": True}
    assert call.announced() == []
    await app.assert_unchanged(before, "knock")
    await app.call("admit_guest", BOB, **path)
    await app.call("admit_guest", BOB, **path)
    # As after a commit whose confirmation was lost.
    app.leader.voice.knocks[GUILD][path["knock"]].state = "waiting"
    await app.call("admit_guest", BOB, **path)
    assert [each.id for each in call.announced()[-1].knocks] == [second["knock"]]
    status = await call.knock()
    app.leader.voice.knocks.clear()
    assert await call.knock() == status
    assert (status["state"], status["channel_id"]) == ("admitted", str(call.id))
    [visit] = await app.leader.metadata.list_guest_visits()
    assert await call.refusal("2" * 22) is errors.UNKNOWN_INVITE
    entry = (await app.call("list_guild_audit_log_entries", ANN, **WHERE))["audit_log_entries"][0]
    assert (entry["user_id"], entry["target_id"]) == (str(BOB), str(visit.user_id))


async def test_only_members_in_the_call_answer(app: AppHarness, call: Call) -> None:
    guest_id, _ = await call.admit("g" * 22)
    await app.leader_of(1004).save([User(id=1004, username="dan", bot=True)])
    await app.leader.load_users([1004])
    await app.join(1004)
    app.bots.add(1004)
    await send_voice_state(app, 1004, call.id)
    other = await channel(app)
    await send_voice_state(app, CAT, other)
    path = await call.wait()
    snapshot, event = await app.snapshot(), GuestKnocksUpdate(call.id, [])
    users = ANN, BOB, CAT, 1004, guest_id
    assert [id for id in users if event.is_visible_to(snapshot, snapshot.members[id])] == [BOB]
    for name in "admit_guest", "deny_knock":
        for who in ANN, CAT, 1004:
            await app.expect_error(errors.MISSING_PERMISSIONS, name, who, **path)
        await app.expect_error(errors.MISSING_ACCESS, name, guest_id, **path)
        await app.expect_error(errors.UNKNOWN_KNOCK, name, CAT, **path | {"channel_id": other})


async def test_a_host_who_joins_later_or_returns_is_told(app: AppHarness, call: Call) -> None:
    await send_voice_state(app, BOB, None)
    assert await call.knock() == {"state": "waiting", "has_host": False}
    for who, session in (CAT, "a"), (BOB, "b"), (BOB, "reloaded"):
        await send_voice_state(app, who, call.id, session)
        await call.wait()
    await send_voice_state(app, CAT, None, "a")
    app.clock.seconds += 0.5
    await send_voice_state(app, CAT, call.id, "a")
    await call.wait()


async def test_a_knock_that_is_dropped_comes_back_with_its_next_request(
    app: AppHarness, call: Call
) -> None:
    path = await call.wait()
    await app.run_job(end_guest_visits)
    assert call.announced() == []
    app.clock.seconds += knocks.KNOCK_TTL_S + 1
    await app.run_job(end_guest_visits)
    assert [each.knocks for each in call.announced()] == [[]]
    await app.expect_error(errors.UNKNOWN_KNOCK, "admit_guest", BOB, **path)
    assert await call.wait() == path
    await call_with_token(app, None, "withdraw_knock", {"key": KEY}, code=call.code)
    assert [each.knocks for each in call.announced()] == [[]]


async def test_a_denial_is_final_for_that_knock_only(app: AppHarness, call: Call) -> None:
    path = await call.wait()
    await app.call("deny_knock", BOB, **path)
    assert [each.knocks for each in call.announced()] == [[]]
    await call_with_token(app, None, "withdraw_knock", {"key": KEY}, code=call.code)
    assert (await call.knock())["state"] == "denied"
    await app.expect_error(errors.UNKNOWN_KNOCK, "admit_guest", BOB, **path)
    await call.admit("2" * 22)


async def test_a_full_call_admits_nobody(app: AppHarness, call: Call) -> None:
    await call.change(user_limit=1)
    await app.expect_error(errors.CALL_FULL, "admit_guest", BOB, **await call.wait())


async def test_knocks_are_limited(app: AppHarness, call: Call) -> None:
    keys = (f"{number:022}" for number in count())
    for _ in range(20):
        await call.knock(next(keys))
    assert await call.refusal(next(keys)) is errors.RATE_LIMITED
    assert (await call.knock("0" * 22))["state"] == "waiting"
    for number in range(knocks.MAX_WAITING_KNOCKS - 20):
        await call.knock(next(keys), address=f"10.0.0.{number}")
    refusals = [await call.refusal(next(keys), address=f"10.0.1.{n}") for n in range(51)]
    assert refusals == [errors.MAX_KNOCKS] * 50 + [errors.RATE_LIMITED]


async def admitted_name(call: Call, name: str, key: str = KEY) -> str | None:
    guest_id, _ = await call.admit(key, name)
    return (await stored_user(call.app, guest_id)).global_name


async def test_official_and_blocked_names_are_refused(app: AppHarness, call: Call) -> None:
    await rule(app, **NAMES | {"trigger_metadata": {"keyword_filter": ["spam"]}})
    cases = {"Moderator": "NAME_TAKEN", "Spam": "NAME_BLOCKED", "!!": "NAME_INVALID_CHARACTERS"}
    for name, code in cases.items():
        body = {"key": KEY, "name": name}
        assert await field_error(app, None, "knock", body, code=call.code) == code, name


async def test_a_knock_does_not_tell_who_is_a_member(call: Call) -> None:
    assert await call.knock(KEY, "bob") == await call.knock("2" * 22, "nobody")


async def test_a_name_cannot_pass_for_a_members(app: AppHarness, call: Call) -> None:
    await app.call("update_guild_member", ANN, {"nick": "Zoë Lee"}, user_id=CAT, **WHERE)
    for index, name in enumerate(("BOB", "B\u043eb", "b.o.b!", "Zoe Iee", "zoe\u200blee")):
        assert await admitted_name(call, name, str(index) * 22) == f"{name} (2)"
    for name in "Bob K.", "Gus", "山田":
        assert await admitted_name(call, name, name * 8 + "k" * 6) == name


async def test_a_numbered_name_is_free_and_fits(app: AppHarness, call: Call) -> None:
    for user_id, nick in (BOB, "x" * 32), (CAT, "x" * 28 + "2"):
        await app.call("update_guild_member", ANN, {"nick": nick}, user_id=user_id, **WHERE)
    assert await admitted_name(call, "x" * 32) == "x" * 28 + " (3)"


@pytest.mark.parametrize("name", ["Søren", "Łukasz", "Weiß", "サクラ", "Алёна", "أحمد", "민준"])
async def test_a_members_new_name_is_taken_in_any_script(
    app: AppHarness, call: Call, name: str
) -> None:
    assert await admitted_name(call, name, "2" * 22) == name
    await app.call("update_guild_member", ANN, {"nick": name}, user_id=CAT, **WHERE)
    assert await admitted_name(call, name) == f"{name} (2)"


async def test_refused_names_use_up_the_limit(call: Call) -> None:
    refusals = [await call.refusal(KEY, "Moderator") for _ in range(21)]
    assert refusals == [errors.INVALID_FORM] * 20 + [errors.RATE_LIMITED]


# The visit


async def test_a_guest_starts_no_automation_and_is_no_account(app: AppHarness, call: Call) -> None:
    await app.call("update_guild", ANN, {"system_channel_id": str(TEXT)}, **WHERE)
    totals = await app.leader.metadata.totals()
    await app.call("admit_guest", BOB, **await call.wait())
    assert app.take_events() == ["GUILD_AUDIT_LOG_ENTRY_CREATE", "GUEST_KNOCKS_UPDATE"]
    assert await app.call("list_messages", ANN, channel_id=TEXT) == []
    assert app.leader.aggregates[GUILD].joins is None
    assert await app.leader.metadata.totals() == totals
    assert len(await app.leader.metadata.accounts_after(0, 10, bots=False)) == 3


@pytest.mark.parametrize(
    ("name", "who"), [("remove_guest", BOB), ("remove_guest", 0), ("delete_guild_member", ANN)]
)
async def test_a_removal_ends_everything(app: AppHarness, call: Call, name: str, who: int) -> None:
    guest_id, token = await call.admit()
    await app.call("create_message", guest_id, {"content": "hi"}, channel_id=call.id)
    await app.call(name, who or guest_id, user_id=guest_id, **WHERE)
    assert await app.entry.tokens.authenticate(token) is None
    assert guest_id not in (await app.snapshot()).voice_states
    assert (await call.knock())["state"] == "ended"
    await sweep(app)
    await assert_gone(app, guest_id, token)
    assert (await call.knock())["state"] == "ended"
    [message] = await app.call("list_messages", ANN, channel_id=call.id)
    assert (message["content"], message["author"]["global_name"]) == ("hi", None)
    app.leader.voice.knocks.clear()
    await call.wait()


async def test_moderators_clean_up_after_a_guest_who_has_left(app: AppHarness, call: Call) -> None:
    guest_id, _ = await call.admit()
    for content in "one", "two":
        sent = await app.call("create_message", guest_id, {"content": content}, channel_id=call.id)
    await app.call("remove_guest", guest_id, user_id=guest_id, **WHERE)
    await sweep(app)
    await app.call("delete_message", ANN, channel_id=call.id, message_id=int(sent["id"]))
    body = {"user_id": guest_id, "seconds": 3600}
    await app.call("delete_recent_messages", ANN, body, **WHERE)
    assert await app.call("list_messages", ANN, channel_id=call.id) == []
    await app.call("invite_revoke", ANN, code=call.code)
    assert await call.refusal("2" * 22) is errors.UNKNOWN_INVITE


async def test_who_may_remove_a_guest(app: AppHarness, call: Call) -> None:
    (guest_id, _), (other_id, _) = await call.admit(), await call.admit("2" * 22)
    await send_voice_state(app, BOB, None)
    app.take_events()
    for who in BOB, other_id:
        path = {"user_id": guest_id, **WHERE}
        await app.expect_error(errors.MISSING_PERMISSIONS, "remove_guest", who, **path)
    await grant(app, P.KICK_MEMBERS)
    for target in guest_id, CAT:
        await app.call("remove_guest", BOB, user_id=target, **WHERE)
    assert (await app.snapshot()).members.keys() == {ANN, BOB, CAT, other_id}


async def test_a_ban_keeps_the_address_out_until_it_is_lifted(app: AppHarness, call: Call) -> None:
    guest_id, token = await call.admit()
    spare = await call.wait("s" * 22)
    await app.call("ban_user_from_guild", ANN, user_id=guest_id, **WHERE)
    app.take_events()
    await app.expect_error(errors.BANNED, "admit_guest", BOB, **spare)
    assert await app.entry.tokens.authenticate(token) is None
    await sweep(app)
    assert (await stored_user(app, guest_id)).global_name == "Gus"
    assert await call.refusal("2" * 22) is errors.BANNED
    assert (await call.knock("2" * 22, address=ELSEWHERE))["state"] == "waiting"
    address = hash_ip_address(app.leader, HOME)
    assert address is not None
    assert await app.leader.metadata.is_address_banned(GUILD, address)
    assert not await app.leader.metadata.is_address_banned(GUILD + 1, address)
    await app.call("unban_user_from_guild", ANN, user_id=guest_id, **WHERE)
    await sweep(app)
    await assert_gone(app, guest_id, token)
    await call.wait("3" * 22)


@pytest.mark.parametrize("name", ["delete_guild_member", "ban_user_from_guild"])
async def test_an_undo_makes_no_member_of_a_guest(app: AppHarness, call: Call, name: str) -> None:
    guest_id, token = await call.admit()
    await app.call(name, ANN, user_id=guest_id, **WHERE)
    await app.call("undo_moderator_actions", ANN, {"user_id": ANN}, **WHERE)
    await sweep(app, GUEST_GRACE_S)
    await assert_gone(app, guest_id, token)


@pytest.mark.parametrize(("address", "is_blocked"), [(HOME, True), ("172.17.0.1", False)])
async def test_a_banned_member_cannot_knock_unless_all_share_the_address(
    app: AppHarness, call: Call, address: str, *, is_blocked: bool
) -> None:
    account = await call_with_token(
        app, None, "register", await ordinary_invite(app), address=address
    )
    user = await call_with_token(app, account["token"], "get_my_user")
    await app.call("ban_user_from_guild", ANN, user_id=int(user["id"]), **WHERE)
    if is_blocked:
        assert await call.refusal(address=address) is errors.BANNED
    else:
        assert (await call.knock(address=address))["state"] == "waiting"


@pytest.mark.parametrize("absent", ["guest", "host"])
async def test_a_visit_survives_a_reload_but_not_an_absence(
    app: AppHarness, call: Call, absent: str
) -> None:
    guest_id, token = await call.admit()
    who = guest_id if absent == "guest" else BOB
    await sweep(app, 10 * GUEST_GRACE_S)
    await send_voice_state(app, who, None)
    await sweep(app, GUEST_GRACE_S - 1)
    await send_voice_state(app, who, call.id)
    await sweep(app, 2)
    await send_voice_state(app, who, None)
    app.leader.voice.guests_seen_at.clear()  # As after a restart.
    await sweep(app, GUEST_GRACE_S - 1)
    assert guest_id in (await app.snapshot()).members
    await sweep(app, 1)
    await assert_gone(app, guest_id, token)


@pytest.mark.parametrize("cause", ["channel", "guild", "switch", "nsfw"])
async def test_a_visit_ends_with_its_place(app: AppHarness, call: Call, cause: str) -> None:
    guest_id, token = await call.admit()
    match cause:
        case "channel":
            await app.call("delete_channel", ANN, channel_id=call.id)
        case "guild":
            await app.call("delete_guild", ANN, await proof(app.leader), **WHERE)
        case "switch":
            configure(app, guest_links=False)
        case _:
            await call.change(nsfw=True)
    await sweep(app)
    await assert_gone(app, guest_id, token)


# Staying


async def test_a_guest_stays_with_their_name_and_messages(app: AppHarness, call: Call) -> None:
    guest_id, token = await call.admit()
    await app.call("create_message", guest_id, {"content": "hi"}, channel_id=call.id)
    form = await ordinary_invite(app, max_uses=1)
    new = (await call_with_token(app, token, "stay_as_member", form))["token"]
    assert "GUILD_MEMBER_ADD" in app.take_events()
    assert await app.entry.tokens.authenticate(token) is None
    assert await app.leader.metadata.invite(form["invite"]) is None
    await sweep(app, GUEST_GRACE_S)
    [message] = await app.call("list_messages", ANN, channel_id=call.id)
    author = message["author"]
    assert (author["id"], author["username"], author["global_name"]) == (
        str(guest_id),
        "gus",
        "Gus",
    )
    assert "guest" not in author
    assert (await call_with_token(app, new, "get_my_guild_member", **WHERE))["flags"] == 0
    assert (await log_in(app, "gus"))["user_id"] == str(guest_id)


async def test_a_job_that_is_late_erases_only_a_former_guest(app: AppHarness, call: Call) -> None:
    present_id, _ = await call.admit()
    banned_id, _ = await call.admit("2" * 22)
    await app.call("ban_user_from_guild", ANN, user_id=banned_id, **WHERE)
    await app.call("leave_guild", CAT, **WHERE)
    for user_id in present_id, banned_id, CAT:
        await dispatch(app.leader, erase_guest, SYSTEM, {"user_id": user_id})
        assert not (await stored_user(app, user_id)).is_deleted


async def test_staying_has_the_checks_of_a_registration(app: AppHarness, call: Call) -> None:
    guest_id, token = await call.admit()
    form = await ordinary_invite(app)
    app.take_events()
    await app.expect_error(errors.INVALID_ACCOUNT_TYPE, "stay_as_member", BOB, form)
    for error, change in (
        (errors.GUEST_LINK, {"invite": call.code}),
        (errors.UNKNOWN_INVITE, {"invite": "nothing"}),
        (errors.INVALID_FORM, {"username": "bob"}),
        (errors.INVALID_FORM, {"password": "x"}),
    ):
        await app.expect_error(error, "stay_as_member", guest_id, form | change)
    configure(app, registration="closed")
    await app.expect_error(errors.REGISTRATION_CLOSED, "stay_as_member", guest_id, form)
    configure(app, registration="open", sso_only=True)
    await app.expect_error(errors.SSO_REQUIRED, "stay_as_member", guest_id, form)
    assert await app.entry.tokens.authenticate(token) is not None


async def test_staying_escapes_no_sanction_and_no_raid_mode(app: AppHarness, call: Call) -> None:
    guest_id, token = await call.admit()
    until = timestamp(app.leader.wall_ms() + 600_000)
    for body in {"mute": True}, {"communication_disabled_until": until}:
        await app.call("update_guild_member", ANN, body, user_id=guest_id, **WHERE)
    await app.call("update_raid_protection", ANN, {"active": True}, **WHERE)
    await call_with_token(app, token, "stay_as_member", await ordinary_invite(app))
    member = await app.call("get_guild_member", ANN, user_id=guest_id, **WHERE)
    assert (member["communication_disabled_until"], member["mute"]) == (until, True)
    assert (await app.snapshot()).members[guest_id].holds & Hold.QUEUE


async def test_a_guest_who_is_removed_meanwhile_cannot_stay(
    app: AppHarness, call: Call, monkeypatch: pytest.MonkeyPatch
) -> None:
    guest_id, token = await call.admit()

    async def hash_slowly(user_id: int, password: str) -> Credential:
        await app.call("remove_guest", BOB, user_id=guest_id, **WHERE)
        return await make_credential(user_id, password)

    monkeypatch.setattr("hearth.actions.users.guests.stay.make_credential", hash_slowly)
    with pytest.raises(ApiError):
        await call_with_token(app, token, "stay_as_member", await ordinary_invite(app))
    await sweep(app)
    await assert_gone(app, guest_id, token)


async def test_a_crash_while_staying_leaves_a_member_or_nothing(
    app: AppHarness, call: Call, monkeypatch: pytest.MonkeyPatch
) -> None:
    switch, form, outcomes = KillSwitch(monkeypatch), await ordinary_invite(app), set[bool]()
    for steps in count():
        app.clock.seconds += 600
        guest_id, token = await call.admit(f"{steps:022}")
        switch.left = steps
        with suppress(ApiError):
            await call_with_token(app, token, "stay_as_member", form)
        switch.left = inf
        await restart(app)
        caller = await app.entry.tokens.authenticate(token)
        assert caller is None or (await stored_user(app, guest_id)).guest
        if guest_id in (await app.snapshot()).voice_states:
            await app.call(
                "update_guild_member", ANN, {"channel_id": None}, user_id=guest_id, **WHERE
            )
        await sweep(app, GUEST_GRACE_S)
        member = (await app.snapshot()).members.get(guest_id)
        outcomes.add(member is not None)
        if member is not None:
            break
        await assert_gone(app, guest_id, token)
    assert outcomes == {False, True}
    assert (await log_in(app, "gus"))["user_id"] == str(guest_id)
