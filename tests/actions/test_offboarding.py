"""What a person set up ends or pauses with their sanction, and returns with an undo."""

import asyncio
from collections.abc import Awaitable, Callable
from contextlib import suppress
from typing import Any

import pytest

from hearth.actions.bots.owners import new_token
from hearth.actions.messages.scheduled import send_due
from hearth.core.errors import Refused
from hearth.core.models.channels import Overwrite
from hearth.core.permissions import ALL, EVERYONE, P
from hearth.core.wire import timestamp
from tests.actions.accounts import PASSWORD, do, join, log_in, operate
from tests.actions.house import ANN, BOB, CAT, GUILD, HIDDEN, TEXT, House
from tests.actions.newcomers import in_guild, invite
from tests.actions.oauth import APP, NOBODY, add_bot, application, tokens, use
from tests.actions.sanctioning import let_everyone, sanction
from tests.actions.undoing import history, listed, undo

EVERYTHING = {"invite", "webhook", "template", "bot reads", "bot writes"}

Probe = Callable[[], Awaitable[set[str]]]


@pytest.fixture
async def working(house: House) -> Probe:
    """Let bob set things up, and return a function that names those that still work."""
    await let_everyone(house, ALL & ~P.ADMINISTRATOR)
    await application(house, owner_id=BOB)
    await add_bot(house, BOB, 0)
    token = (await new_token(house.owner, APP)).token
    hook = await house.call("create_webhook", BOB, {"name": "CI"}, channel_id=TEXT)
    template = await in_guild(house, "create_guild_template", BOB, {"name": "Den"})
    calls: dict[str, tuple[str, Any]] = {
        "invite": ("invite_resolve", {"code": await invite(house, BOB, max_age=0)}),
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
        house.clock.seconds += 10
        bot = APP if await house.entry.tokens.authenticate(token) else NOBODY
        for thing, (name, params) in calls.items():
            with suppress(Refused):
                await house.call(
                    name, bot if "bot" in thing else NOBODY, {"content": "hi"}, **params
                )
                found.add(thing)
        return found

    assert await probe() == EVERYTHING
    return probe


async def undo_last(house: House) -> None:
    actions = await listed(house, user_id=ANN)
    await undo(house, action_ids=[actions[0]["id"]])


@pytest.mark.parametrize("kind", ["timeout", "kick", "ban", "suspend"])
async def test_a_sanction_pauses_everything_until_it_is_undone(
    house: House, working: Probe, kind: str
) -> None:
    await sanction(house, kind)
    await asyncio.sleep(0)
    assert await working() == ({"bot reads"} if kind == "timeout" else set())
    for name in ("list_guild_invites", "get_guild_webhooks"):
        assert [thing["paused"] for thing in await in_guild(house, name)] == [True]
    if kind == "suspend":
        await operate(house, "restore_user", {"user": "bob"})
    else:
        await undo_last(house)
    assert await working() == EVERYTHING
    assert not house.owner.tokens.revoked
    await in_guild(house, "leave_guild", BOB)
    assert await working() == EVERYTHING, "leaving in good standing pauses nothing"


async def test_leaving_during_a_timeout_resumes_nothing(house: House, working: Probe) -> None:
    await sanction(house, "timeout")
    await in_guild(house, "leave_guild", BOB)
    assert await working() == {"bot reads"}
    house.clock.seconds += 3600
    assert await working() == EVERYTHING


async def test_rejoining_resumes_only_what_the_member_could_create(
    house: House, working: Probe
) -> None:
    await let_everyone(house, EVERYONE)
    await sanction(house, "kick")
    await house.call("accept_invite", BOB, code=await invite(house))
    assert await working() == {"invite"}
    await in_guild(house, "leave_guild", BOB)
    assert await working() == set()


async def test_deleting_the_account_resumes_no_way_in(house: House, working: Probe) -> None:
    await sanction(house, "ban")
    await operate(house, "delete_user", {"user": "bob"})
    assert await working() == {"template"}


async def test_a_manager_takes_over(house: House, working: Probe) -> None:
    await sanction(house, "ban")
    (hook,) = await in_guild(house, "get_guild_webhooks")
    (template,) = await in_guild(house, "list_guild_templates")
    assert "paused" not in await house.call(
        "replace_webhook_token", ANN, webhook_id=int(hook["id"])
    )
    await in_guild(house, "sync_guild_template", code=template["code"])
    await in_guild(house, "take_over_guild_bot", user_id=APP)
    assert await working() == {"template", "bot reads", "bot writes"}


async def test_only_a_ban_stops_a_bot_that_another_manager_added(
    house: House, working: Probe
) -> None:
    await in_guild(house, "take_over_guild_bot", user_id=APP)
    for kind in ("timeout", "kick", "ban"):
        await sanction(house, kind)
        assert ("bot writes" in await working()) == (kind != "ban")


async def test_suspension_pauses_the_grants_to_the_persons_application(house: House) -> None:
    await application(house, owner_id=BOB)
    granted = await tokens(house, CAT, "identify")
    await sanction(house, "suspend")
    assert not await use(house, granted)
    await operate(house, "restore_user", {"user": "bob"})
    assert await use(house, granted)


async def let_bob_in(house: House) -> None:
    body = {"type": 1, "allow": P.VIEW_CHANNEL, "deny": P.ATTACH_FILES}
    await house.call(
        "set_channel_permission_overwrite", CAT, body, channel_id=HIDDEN, overwrite_id=BOB
    )


async def access(house: House) -> Overwrite:
    return next(o for o in (await house.snapshot()).channels[HIDDEN].overwrites if o.id == BOB)


@pytest.mark.parametrize(
    "how", ["delete_guild_member", "ban_user_from_guild", "prune_guild", "leave_guild"]
)
async def test_personal_access_ends_with_the_membership(house: House, how: str) -> None:
    house.clock.seconds += 400 * 86_400
    await let_bob_in(house)
    before = await access(house)
    await in_guild(house, how, BOB if how == "leave_guild" else ANN, user_id=BOB)
    assert await access(house) == Overwrite(BOB, 1, 0, P.ATTACH_FILES)
    if how != "leave_guild":
        await undo_last(house)
        assert await access(house) == before


async def test_leftover_access_ends_when_a_former_member_rejoins(house: House) -> None:
    await let_bob_in(house)
    home, bob = await house.owner.home(GUILD), (await house.snapshot()).members[BOB]
    async with home.busy.turn:  # As older versions removed a member.
        await house.owner.commit(home, (), [bob], ())
    await house.call("accept_invite", BOB, code=await invite(house))
    assert (await access(house)).allow == 0


async def test_a_new_password_holds_what_other_sessions_scheduled(house: House) -> None:
    mine = await join(house, "dan")
    stolen = (await log_in(house, "dan"))["token"]
    await do(house, mine, "accept_invite", code=await invite(house))
    due = timestamp(house.owner.wall_ms() + 60_000)
    for token, text in ((mine, "mine"), (stolen, "spam")):
        await do(
            house,
            token,
            "schedule_message",
            {"channel_id": TEXT, "content": text, "scheduled_at": due},
        )
    for old, new in ((PASSWORD, f"{PASSWORD} 2"), (f"{PASSWORD} 2", f"{PASSWORD} 3")):
        mine = (await do(house, mine, "update_my_user", {"password": old, "new_password": new}))[
            "token"
        ]
    house.clock.seconds += 61
    await send_due(house.owner)
    assert [message["content"] for message in await history(house)] == ["mine"]
    (held,) = await do(house, mine, "list_scheduled_messages")
    assert (held["content"], held["error"]["code"]) == ("spam", 50014)


@pytest.mark.parametrize("kind", ["timeout", "ban"])
async def test_the_persons_bot_leaves_voice(house: House, working: Probe, kind: str) -> None:
    room = await in_guild(house, "create_guild_channel", ANN, {"name": "Room", "type": 2})
    body = {"guild_id": GUILD, "channel_id": room["id"]}
    await in_guild(house, "request_voice_state", APP, body, session_id="s")
    assert APP in (await house.snapshot()).voice_states
    await sanction(house, kind)
    assert (await house.snapshot()).voice_states == {}
