"""Invites: creating, resolving, accepting and expiry."""

import asyncio
from typing import Any

import msgspec
import pytest

from hearth.actions.guilds.invites import MAX_GUILD_INVITES
from hearth.actions.users.presence import remove_temporary_members
from hearth.core.errors import (
    BANNED,
    MAX_INVITES,
    MAX_MEMBERS,
    MISSING_ACCESS,
    MISSING_PERMISSIONS,
    NOT_A_TEXT_CHANNEL,
    RATE_LIMITED,
    UNAUTHORIZED,
    UNKNOWN_INVITE,
    USERS_ONLY,
    ApiError,
)
from hearth.core.guilds.bans import Ban
from hearth.core.guilds.channels import Channel, ChannelType
from hearth.core.guilds.invites import Invite
from hearth.core.operations import ANONYMOUS, OPERATIONS, SYSTEM, Principal
from hearth.core.permissions import P
from hearth.core.ports.errors import DatabaseUnavailableError
from hearth.core.users.models import User
from hearth.core.users.presence import PresencePut
from hearth.runtime.dispatch import dispatch_operation
from hearth.runtime.presence.directory import RETURN_GRACE_S
from tests.support.actions.app import ANN, BOB, CAT, GUILD, HIDDEN, MODS, TEXT, AppHarness
from tests.support.actions.ownership import proof
from tests.support.actions.presence import report_presence

DAN, EVE = 1004, 1005
DAY_S = 24 * 3600
ACCEPTED = ["GUILD_MEMBER_ADD", "MESSAGE_CREATE"]


async def make(app: AppHarness, who: int = ANN, channel: int = TEXT, **body: Any) -> Any:
    created = await app.call("create_channel_invite", who, body, channel_id=channel)
    app.clock.seconds += 60
    return created


async def strangers(app: AppHarness) -> None:
    """Add accounts for dan and eve, and turn on welcome messages."""
    await app.leader.save([User(id=DAN, username="dan"), User(id=EVE, username="eve")])
    body = {"system_channel_id": TEXT}
    await app.call("update_guild", ANN, body, guild_id=GUILD)
    app.take_events()


async def settle() -> None:
    """Wait until temporary members without a session have been removed."""
    for task in asyncio.all_tasks():
        if task.get_name() == "end-temporary-stay":
            await task
    await asyncio.sleep(0)


async def test_an_invite_is_created_and_listed(app: AppHarness) -> None:
    created = await make(app, BOB, max_age=60, max_uses=5, temporary=True)
    assert len(created["code"]) >= 8
    assert created["code"].isalnum()
    assert created["inviter"]["username"] == "bob"
    assert created["channel"] == {"id": str(TEXT), "type": 0, "name": "text"}
    assert created["guild"]["name"] == "Den"
    assert (created["uses"], created["max_uses"], created["max_age"]) == (0, 5, 60)
    assert created["temporary"] is True
    assert created["expires_at"] is not None
    assert app.take_events() == ["INVITE_CREATE", "GUILD_AUDIT_LOG_ENTRY_CREATE"]
    app.clock.seconds -= 60
    assert await app.call("list_channel_invites", ANN, channel_id=TEXT) == [created]
    assert await app.call("list_guild_invites", ANN, guild_id=GUILD) == [created]
    plain = await app.call("invite_resolve", DAN, code=created["code"])
    assert not plain.keys() & {"uses", "max_uses", "max_age", "temporary", "created_at"}
    assert "approximate_member_count" not in plain
    counted = await app.call(
        "invite_resolve", DAN, query={"with_counts": "true"}, code=created["code"]
    )
    assert (counted["approximate_member_count"], counted["approximate_presence_count"]) == (3, 0)


async def test_anyone_can_resolve_an_invite(app: AppHarness) -> None:
    created = await make(app)
    operation = OPERATIONS["invite_resolve"]
    assert operation.query is not None
    reply = await dispatch_operation(
        app.entry, operation, ANONYMOUS, {"code": created["code"]}, None, operation.query()
    )
    assert msgspec.json.decode(msgspec.json.encode(reply.value))["code"] == created["code"]


async def test_a_similar_invite_is_reused_unless_unique_is_set(app: AppHarness) -> None:
    first = await make(app)
    again = await make(app)
    assert again["code"] == first["code"]
    for body in ({"unique": True}, {"max_uses": 1}, {"max_age": 0}, {"temporary": True}):
        assert (await make(app, **body))["code"] != first["code"]
    assert (await make(app, BOB))["code"] != first["code"]
    app.clock.seconds += DAY_S
    assert (await make(app))["code"] != first["code"]


async def test_accepting_an_invite_adds_a_member(app: AppHarness) -> None:
    await strangers(app)
    created = await make(app, max_uses=2)
    app.take_events()
    joined = await app.call("accept_invite", DAN, code=created["code"])
    assert (joined["guild_id"], joined["new_member"]) == (str(GUILD), True)
    assert app.take_events() == ACCEPTED
    (message,) = await app.call("list_messages", DAN, channel_id=TEXT)
    assert (message["type"], message["author"]["username"]) == (7, "dan")
    assert (await app.snapshot()).members[DAN].temporary is False
    # Accepting again as a member uses nothing up.
    assert (await app.call("accept_invite", DAN, code=created["code"]))["new_member"] is False
    assert app.take_events() == []
    assert (await app.call("list_channel_invites", ANN, channel_id=TEXT))[0]["uses"] == 1


async def test_only_one_of_two_simultaneous_users_gets_the_last_use(app: AppHarness) -> None:
    await strangers(app)
    created = await make(app, max_uses=1)
    results = await asyncio.gather(
        *(app.call("accept_invite", who, code=created["code"]) for who in (DAN, EVE)),
        return_exceptions=True,
    )
    refusals = [result for result in results if isinstance(result, ApiError)]
    assert [rejection.error for rejection in refusals] == [UNKNOWN_INVITE]
    assert len(set((await app.snapshot()).members) & {DAN, EVE}) == 1
    app.take_events()
    await app.expect_error(UNKNOWN_INVITE, "invite_resolve", DAN, code=created["code"])


async def test_welcome_messages_can_be_turned_off(app: AppHarness) -> None:
    await strangers(app)
    body = {"system_channel_flags": 1}
    await app.call("update_guild", ANN, body, guild_id=GUILD)
    created = await make(app)
    app.take_events()
    await app.call("accept_invite", DAN, code=created["code"])
    assert app.take_events() == ["GUILD_MEMBER_ADD"]


async def test_members_can_join_while_the_disk_is_full(app: AppHarness) -> None:
    await strangers(app)
    created = await make(app)
    app.leader.log.full = True  # pyright: ignore[reportAttributeAccessIssue]
    assert (await app.call("accept_invite", DAN, code=created["code"]))["new_member"] is True


async def test_banned_users_and_bots_cannot_accept_invites(app: AppHarness) -> None:
    await strangers(app)
    created = await make(app)
    await app.leader.metadata.commit([Ban(guild_id=GUILD, user_id=DAN)], [])
    app.take_events()
    await app.expect_error(BANNED, "accept_invite", DAN, code=created["code"])
    await app.expect_error(UNKNOWN_INVITE, "accept_invite", EVE, code="nothing")
    operation, params = OPERATIONS["accept_invite"], {"code": created["code"]}
    for who, error in (
        (ANONYMOUS, UNAUTHORIZED),
        (Principal(kind="bot", user_id=EVE), USERS_ONLY),
        (SYSTEM, UNAUTHORIZED),
    ):
        with pytest.raises(ApiError) as caught:
            await dispatch_operation(app.entry, operation, who, params)
        assert caught.value.error is error
    await app.call("update_guild", ANN, {"features": ["INVITES_DISABLED"]}, guild_id=GUILD)
    app.take_events()
    await app.expect_error(UNKNOWN_INVITE, "accept_invite", EVE, code=created["code"])


async def test_a_full_guild_has_the_code_of_discord(
    app: AppHarness, monkeypatch: pytest.MonkeyPatch
) -> None:
    await strangers(app)
    created = await make(app)
    app.take_events()
    monkeypatch.setattr("hearth.actions.guilds.join.MAX_GUILD_MEMBERS", 3)
    error = await app.expect_error(MAX_MEMBERS, "accept_invite", DAN, code=created["code"])
    assert error.body["code"] == 30019


async def test_expired_invites_are_deleted(app: AppHarness) -> None:
    created = await make(app, max_age=120)
    app.take_events()
    app.clock.seconds += 61
    await app.expect_error(UNKNOWN_INVITE, "invite_resolve", BOB, code=created["code"])
    await app.expect_error(UNKNOWN_INVITE, "accept_invite", DAN, code=created["code"])
    assert await app.call("list_guild_invites", ANN, guild_id=GUILD) == []
    await make(app)
    assert await app.leader.metadata.invite(created["code"]) is None


async def test_invites_can_be_revoked(app: AppHarness) -> None:
    created = await make(app)
    hidden = await make(app, channel=HIDDEN)
    app.take_events()
    await app.expect_error(MISSING_PERMISSIONS, "invite_revoke", BOB, code=created["code"])
    await app.expect_error(MISSING_ACCESS, "invite_revoke", DAN, code=created["code"])
    gone = await app.call("invite_revoke", CAT, code=created["code"])
    assert gone["code"] == created["code"]
    assert app.take_events() == ["INVITE_DELETE", "GUILD_AUDIT_LOG_ENTRY_CREATE"]
    await app.expect_error(UNKNOWN_INVITE, "invite_resolve", BOB, code=created["code"])
    await app.expect_error(UNKNOWN_INVITE, "invite_revoke", ANN, code=created["code"])
    # Deleting a channel deletes its invites.
    await app.call("delete_channel", ANN, channel_id=HIDDEN)
    app.take_events()
    await app.expect_error(UNKNOWN_INVITE, "invite_resolve", BOB, code=hidden["code"])


async def test_listing_invites_needs_a_permission(app: AppHarness) -> None:
    await make(app)
    await app.call(
        "update_guild_role",
        ANN,
        {"permissions": str(P.VIEW_AUDIT_LOG)},
        guild_id=GUILD,
        role_id=MODS,
    )
    (seen,) = await app.call("list_guild_invites", CAT, guild_id=GUILD)
    assert "uses" not in seen
    app.take_events()
    await app.expect_error(MISSING_PERMISSIONS, "list_guild_invites", BOB, guild_id=GUILD)
    await app.expect_error(MISSING_PERMISSIONS, "list_channel_invites", CAT, channel_id=TEXT)


async def test_listing_invites_works_while_a_channel_is_created(app: AppHarness) -> None:
    created = await make(app)
    # A channel and an invite to it were committed after the call began.
    late = Channel(id=2999, guild_id=GUILD, type=ChannelType.GUILD_TEXT, name="late")
    invite = Invite(
        code="late", guild_id=GUILD, channel_id=late.id, inviter_id=None, created_at_ms=1
    )
    await app.leader.metadata.commit([late, invite], [])
    assert await app.call("list_guild_invites", ANN, guild_id=GUILD) == [created]
    app.leader.publish(await app.leader.load_aggregate(GUILD), [late])


async def test_a_guild_has_up_to_a_thousand_invites(app: AppHarness) -> None:
    many = [
        Invite(
            code=f"many{i}",
            guild_id=GUILD,
            channel_id=TEXT,
            inviter_id=None,
            created_at_ms=app.leader.wall_ms(),
        )
        for i in range(MAX_GUILD_INVITES)
    ]
    await app.leader.metadata.commit(many, [])
    await app.expect_error(MAX_INVITES, "create_channel_invite", ANN, {}, channel_id=TEXT)
    await app.leader.metadata.commit([], many[:1])
    assert await make(app)


async def test_categories_cannot_have_invites(app: AppHarness) -> None:
    created = await app.call(
        "create_guild_channel", ANN, {"name": "more", "type": 4}, guild_id=GUILD
    )
    app.take_events()
    with pytest.raises(ApiError) as caught:
        await make(app, channel=int(created["id"]))
    assert caught.value.error.code == 50024
    assert caught.value.error is not NOT_A_TEXT_CHANNEL


async def presence(app: AppHarness, user: int, session: str, status: str | None) -> None:
    """Report that a session of a user shows a status, or has ended."""
    body = None if status is None else PresencePut(status=status)  # pyright: ignore
    await report_presence(app, user, body, session)


async def wait_out(app: AppHarness, seconds: float = RETURN_GRACE_S) -> None:
    """Let time pass, and end the stays that are over by then."""
    app.clock.seconds += seconds
    for leader in app.leaders:
        leader.presence.sweep()
        await leader.tasks.wait("presences")
    await settle()


async def test_temporary_members_are_removed_when_their_last_session_ends(app: AppHarness) -> None:
    await strangers(app)
    created = await make(app, temporary=True)
    for who in (DAN, EVE):
        await app.call("accept_invite", who, code=created["code"])
        await presence(app, who, "a", "online")
        await presence(app, who, "b", "invisible")
    app.take_events()
    await presence(app, DAN, "a", None)
    await wait_out(app)
    assert DAN in (await app.snapshot()).members
    # Invisible users still have a session.
    await presence(app, DAN, "b", None)
    await wait_out(app)
    assert DAN not in (await app.snapshot()).members
    assert "GUILD_MEMBER_REMOVE" in app.take_events()
    await app.call("add_guild_member_role", ANN, guild_id=GUILD, user_id=EVE, role_id=MODS)
    for session in ("a", "b"):
        await presence(app, EVE, session, None)
    await wait_out(app)
    assert EVE in (await app.snapshot()).members
    await presence(app, BOB, "c", "online")
    await presence(app, BOB, "c", None)
    await wait_out(app)
    assert BOB in (await app.snapshot()).members


async def test_each_departure_of_a_temporary_member_gets_the_whole_grace_period(
    app: AppHarness,
) -> None:
    await strangers(app)
    created = await make(app, temporary=True)
    await app.call("accept_invite", DAN, code=created["code"])
    for session in ("before the reload", "after the reload"):
        await presence(app, DAN, session, "online")
        await presence(app, DAN, session, None)
        await wait_out(app, RETURN_GRACE_S - 1)
        # The check that follows a restart or a failover may come at any moment.
        await remove_temporary_members(app.leader)
        assert DAN in (await app.snapshot()).members
    await wait_out(app, 1)
    assert DAN not in (await app.snapshot()).members


async def test_an_owner_is_never_a_temporary_member(app: AppHarness) -> None:
    await strangers(app)
    created = await make(app, temporary=True)
    await app.call("accept_invite", DAN, code=created["code"])
    await presence(app, DAN, "a", "online")
    await app.call(
        "update_guild", ANN, {"owner_id": str(DAN)} | await proof(app.leader), guild_id=GUILD
    )
    await presence(app, DAN, "a", None)
    await wait_out(app)
    assert DAN in (await app.snapshot()).members


async def test_temporary_members_without_a_session_are_removed_after_a_restart(
    app: AppHarness,
) -> None:
    await strangers(app)
    created = await make(app, temporary=True)
    for who in (DAN, EVE):
        await app.call("accept_invite", who, code=created["code"])
    # Both were connected when the server was killed. One has reconnected.
    await presence(app, EVE, "a", "invisible")
    app.take_events()
    await remove_temporary_members(app.leader)
    await asyncio.sleep(0)
    assert {*(await app.snapshot()).members} & {DAN, EVE} == {EVE}
    assert app.take_events() == ["GUILD_MEMBER_REMOVE"]


async def test_resolving_invites_is_limited_per_unknown_address(app: AppHarness) -> None:
    created = await make(app)
    operation = OPERATIONS["invite_resolve"]
    assert operation.query is not None

    async def resolve(address: str) -> Any:
        at = {"code": created["code"], "address": address}
        return await dispatch_operation(
            app.entry, operation, ANONYMOUS, at, None, operation.query()
        )

    for left in reversed(range(operation.rate.limit)):
        reply = await resolve("192.0.2.1")
        assert reply.limit is not None
        assert reply.limit.remaining == left
    with pytest.raises(ApiError) as caught:
        await resolve("192.0.2.1")
    assert caught.value.error is RATE_LIMITED
    assert (await resolve("192.0.2.2")).limit
    # A Unix socket has no client address.
    for _ in range(operation.rate.limit + 1):
        assert (await resolve("")).limit is None
    app.clock.seconds += operation.rate.per
    assert (await resolve("192.0.2.1")).limit


async def test_a_database_outage_is_no_unknown_invite(app: AppHarness, monkeypatch) -> None:
    async def fail(*_):
        raise DatabaseUnavailableError("away", retry_s=1)

    monkeypatch.setattr(type(app.leader.metadata), "invite", fail)
    with pytest.raises(ApiError) as raised:
        await app.call("accept_invite", ANN, code="abc")
    assert raised.value.error.status == 503
