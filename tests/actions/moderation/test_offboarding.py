"""A sanction stops or pauses what a user set up, and an undo restores it."""

import asyncio
from collections.abc import Awaitable, Callable
from contextlib import suppress
from typing import Any

import pytest

from hearth.actions.bots.developer_portal import rotate_bot_token
from hearth.actions.messages.scheduled import send_due_messages
from hearth.core.errors import ApiError
from hearth.core.guilds.channels import Overwrite
from hearth.core.permissions import ALL_PERMISSIONS, DEFAULT_PERMISSIONS, P
from hearth.core.serialization import timestamp
from tests.support.actions.accounts import PASSWORD, call_with_token, log_in, operate, register
from tests.support.actions.app import ANN, BOB, CAT, GUILD, HIDDEN, TEXT, AppHarness
from tests.support.actions.oauth import (
    APP,
    NO_TOKEN,
    add_bot,
    create_application,
    obtain_tokens,
    use_token,
)
from tests.support.actions.onboarding import call_in_guild, create_invite
from tests.support.actions.sanctions import sanction, set_everyone_permissions
from tests.support.actions.undo import history, list_undoable, undo

EVERYTHING = {"invite", "webhook", "template", "bot reads", "bot writes"}

Probe = Callable[[], Awaitable[set[str]]]


@pytest.fixture
async def working(app: AppHarness) -> Probe:
    """Let bob set things up, and return a function that names those that still work."""
    await set_everyone_permissions(app, ALL_PERMISSIONS & ~P.ADMINISTRATOR)
    await create_application(app, owner_id=BOB)
    await add_bot(app, BOB, 0)
    token = (await rotate_bot_token(app.leader, APP)).token
    hook = await app.call("create_webhook", BOB, {"name": "CI"}, channel_id=TEXT)
    template = await call_in_guild(app, "create_guild_template", BOB, {"name": "Den"})
    calls: dict[str, tuple[str, Any]] = {
        "invite": ("invite_resolve", {"code": await create_invite(app, BOB, max_age=0)}),
        "webhook": (
            "execute_webhook",
            {"webhook_id": int(hook["id"]), "webhook_token": hook["token"]},
        ),
        "template": ("get_guild_template", {"code": template["code"]}),
        "bot reads": ("list_messages", {"channel_id": TEXT}),
        "bot writes": ("create_message", {"channel_id": TEXT}),
    }

    async def probe() -> set[str]:
        found: set[str] = set()
        app.clock.seconds += 10
        bot = APP if await app.entry.tokens.authenticate(token) else NO_TOKEN
        for thing, (name, params) in calls.items():
            with suppress(ApiError):
                await app.call(
                    name, bot if "bot" in thing else NO_TOKEN, {"content": "hi"}, **params
                )
                found.add(thing)
        return found

    assert await probe() == EVERYTHING
    return probe


async def undo_last(app: AppHarness) -> None:
    actions = await list_undoable(app, user_id=ANN)
    await undo(app, action_ids=[actions[0]["id"]])


@pytest.mark.parametrize("kind", ["timeout", "kick", "ban", "suspend"])
async def test_a_sanction_pauses_everything_until_it_is_undone(
    app: AppHarness, working: Probe, kind: str
) -> None:
    await sanction(app, kind)
    await asyncio.sleep(0)
    assert await working() == ({"bot reads"} if kind == "timeout" else set())
    for name in ("list_guild_invites", "get_guild_webhooks"):
        assert [thing["paused"] for thing in await call_in_guild(app, name)] == [True]
    if kind == "suspend":
        await operate(app, "restore_user", {"user": "bob"})
    else:
        await undo_last(app)
    assert await working() == EVERYTHING
    assert not app.leader.tokens.revoked
    await call_in_guild(app, "leave_guild", BOB)
    assert await working() == {"invite", "template"}, "everyone may create these"


async def test_leaving_during_a_timeout_resumes_nothing(app: AppHarness, working: Probe) -> None:
    await sanction(app, "timeout")
    await call_in_guild(app, "leave_guild", BOB)
    assert await working() == set()
    app.clock.seconds += 3600
    assert await working() == {"invite", "template"}


async def test_rejoining_resumes_only_what_the_member_could_create(
    app: AppHarness, working: Probe
) -> None:
    await set_everyone_permissions(app, DEFAULT_PERMISSIONS)
    await sanction(app, "kick")
    await app.call("accept_invite", BOB, code=await create_invite(app))
    assert await working() == {"invite"}
    await call_in_guild(app, "leave_guild", BOB)
    assert await working() == set()


async def test_deleting_the_account_resumes_no_access(app: AppHarness, working: Probe) -> None:
    await sanction(app, "ban")
    await operate(app, "delete_user", {"user": "bob"})
    assert await working() == {"template"}


async def test_a_manager_takes_over(app: AppHarness, working: Probe) -> None:
    await sanction(app, "ban")
    (hook,) = await call_in_guild(app, "get_guild_webhooks")
    (template,) = await call_in_guild(app, "list_guild_templates")
    assert "paused" not in await app.call("replace_webhook_token", ANN, webhook_id=int(hook["id"]))
    await call_in_guild(app, "sync_guild_template", code=template["code"])
    await call_in_guild(app, "take_over_guild_bot", user_id=APP)
    assert await working() == {"template", "bot reads", "bot writes"}


async def test_only_a_kick_or_ban_stops_a_bot_that_another_manager_added(
    app: AppHarness, working: Probe
) -> None:
    await call_in_guild(app, "take_over_guild_bot", user_id=APP)
    for kind in ("timeout", "kick", "ban"):
        await sanction(app, kind)
        assert ("bot writes" in await working()) == (kind == "timeout")


async def test_suspension_pauses_the_grants_to_the_persons_application(app: AppHarness) -> None:
    await create_application(app, owner_id=BOB)
    granted = await obtain_tokens(app, CAT, "identify")
    await sanction(app, "suspend")
    assert not await use_token(app, granted)
    await operate(app, "restore_user", {"user": "bob"})
    assert await use_token(app, granted)


async def let_bob_in(app: AppHarness) -> None:
    body = {"type": 1, "allow": P.VIEW_CHANNEL, "deny": P.ATTACH_FILES}
    await app.call(
        "set_channel_permission_overwrite", CAT, body, channel_id=HIDDEN, overwrite_id=BOB
    )


async def access(app: AppHarness) -> Overwrite:
    return next(o for o in (await app.snapshot()).channels[HIDDEN].overwrites if o.id == BOB)


@pytest.mark.parametrize(
    "how", ["delete_guild_member", "ban_user_from_guild", "prune_guild", "leave_guild"]
)
async def test_personal_access_ends_with_the_membership(app: AppHarness, how: str) -> None:
    app.clock.seconds += 400 * 86_400
    await let_bob_in(app)
    before = await access(app)
    await call_in_guild(app, how, BOB if how == "leave_guild" else ANN, user_id=BOB)
    assert await access(app) == Overwrite(BOB, 1, 0, P.ATTACH_FILES)
    if how != "leave_guild":
        await undo_last(app)
        assert await access(app) == before


async def test_leftover_access_ends_when_a_former_member_rejoins(app: AppHarness) -> None:
    await let_bob_in(app)
    aggregate, bob = await app.leader.load_aggregate(GUILD), (await app.snapshot()).members[BOB]
    async with aggregate.call_state.lock:  # As older versions removed a member.
        await app.leader.commit(aggregate, delete=[bob])
    await app.call("accept_invite", BOB, code=await create_invite(app))
    assert (await access(app)).allow == 0


async def test_a_new_password_holds_what_other_sessions_scheduled(app: AppHarness) -> None:
    mine = await register(app, "dan")
    stolen = (await log_in(app, "dan"))["token"]
    await call_with_token(app, mine, "accept_invite", code=await create_invite(app))
    due = timestamp(app.leader.wall_ms() + 60_000)
    for token, text in ((mine, "mine"), (stolen, "spam")):
        await call_with_token(
            app,
            token,
            "schedule_message",
            {"channel_id": TEXT, "content": text, "scheduled_at": due},
        )
    for old, new in ((PASSWORD, f"{PASSWORD} 2"), (f"{PASSWORD} 2", f"{PASSWORD} 3")):
        mine = (
            await call_with_token(
                app, mine, "update_my_user", {"password": old, "new_password": new}
            )
        )["token"]
    app.clock.seconds += 61
    await app.run_job(send_due_messages)
    assert [message["content"] for message in await history(app)] == ["mine"]
    (held,) = await call_with_token(app, mine, "list_scheduled_messages")
    assert (held["content"], held["error"]["code"]) == ("spam", 50014)


@pytest.mark.parametrize("kind", ["timeout", "ban"])
async def test_the_persons_bot_leaves_voice(app: AppHarness, working: Probe, kind: str) -> None:
    room = await call_in_guild(app, "create_guild_channel", ANN, {"name": "Room", "type": 2})
    body = {"guild_id": GUILD, "channel_id": room["id"]}
    await call_in_guild(app, "request_voice_state", APP, body, session_id="s")
    assert APP in (await app.snapshot()).voice_states
    app.leader.applications._loaded.clear()  # The bot has identified in another process.
    await sanction(app, kind)
    assert (await app.snapshot()).voice_states == {}
