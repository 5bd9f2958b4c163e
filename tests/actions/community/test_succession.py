"""An owner's automations pass on with the guild, but give nobody new authority."""

from typing import Any

import pytest

from hearth.core.permissions import P
from hearth.core.users.auth.access import RECENT_MS
from tests.support.actions.accounts import operate
from tests.support.actions.app import ANN, BOB, CAT, GUILD, MODS, TEXT, AppHarness
from tests.support.actions.oauth import APP, add_bot, create_application
from tests.support.actions.onboarding import call_in_guild
from tests.support.actions.ownership import proof
from tests.support.actions.undo import create_role, send_message, set_mod_permissions

KINDS = "menu", "auto role", "feed", "follow", "bot"


async def set_up(app: AppHarness, who: int = ANN) -> None:
    """Create one automation of each kind."""
    role_id = await create_role(app, "potter")
    message_id = await send_message(app, who, "Pick")
    menu = {"options": [{"role_id": role_id}]}
    await app.call("put_role_menu", who, menu, channel_id=TEXT, message_id=message_id)
    await call_in_guild(app, "put_auto_role", who, {"role_id": role_id})
    await call_in_guild(app, "put_guild_greeting", who, {"text": f"Welcome from {who}"})
    feed = {"url": "https://kiln.invalid/feed", "role_id": role_id}
    await app.call("create_feed", who, feed, channel_id=TEXT)
    news = await call_in_guild(app, "create_guild_channel", who, {"name": "news", "type": 5})
    await app.call("follow_channel", who, {"webhook_channel_id": TEXT}, channel_id=int(news["id"]))
    await create_application(app, owner_id=CAT)
    await add_bot(app, who, P.KICK_MEMBERS)
    app.clock.seconds += RECENT_MS / 1000 + 60


async def authors(app: AppHarness) -> dict[str, int | None]:
    snapshot = await app.snapshot()
    guild, webhooks = snapshot.required_guild, snapshot.webhooks.values()
    (menu,) = snapshot.role_menus.values()
    assert guild.auto_role is not None
    assert await app.differences() == []
    return {
        "menu": menu.author_id,
        "auto role": guild.auto_role.author_id,
        "feed": next(each.user_id for each in webhooks if each.is_feed),
        "follow": next(each.user_id for each in webhooks if each.source_channel_id),
        "bot": snapshot.sponsor_id(APP),
    }


async def greeter(app: AppHarness) -> int | None:
    """Return the member whose DM a newcomer would get."""
    owner_id = (await app.snapshot()).required_guild.owner_id
    greeting = await call_in_guild(app, "get_guild_greeting", owner_id)
    return None if greeting["paused"] else int(greeting["sender_id"])


async def transfer(app: AppHarness, giver: int = ANN, heir: int = BOB) -> None:
    body: dict[str, Any] = {"owner_id": str(heir), **await proof(app.leader, giver)}
    await call_in_guild(app, "update_guild", giver, body)


async def take_back(app: AppHarness) -> None:
    await call_in_guild(app, "restore_my_former_guild", ANN, await proof(app.leader, ANN))


@pytest.mark.parametrize("by", ["owner", "operator"])
async def test_automations_go_on_after_the_former_owner_has_left(app: AppHarness, by: str) -> None:
    await set_up(app)
    if by == "owner":
        await transfer(app)
    else:
        await operate(app, "transfer_guild", {"guild": str(GUILD), "user": "bob"})
    await call_in_guild(app, "leave_guild", ANN)
    assert await authors(app) == dict.fromkeys(KINDS, BOB)
    (feed,) = await call_in_guild(app, "list_guild_feeds", BOB)
    assert (feed["paused"], feed["mention_denied"]) == (False, False)
    assert (await call_in_guild(app, "get_auto_role", BOB))["problem"] is None


async def test_a_greeting_goes_on_from_its_author_until_they_leave(app: AppHarness) -> None:
    await set_up(app)
    await transfer(app)
    assert await greeter(app) == ANN
    await transfer(app, BOB, CAT)
    assert await greeter(app) == ANN
    await call_in_guild(app, "leave_guild", ANN)
    assert await greeter(app) is None


async def test_a_replaced_greeting_needs_its_senders_permission_again(app: AppHarness) -> None:
    await set_up(app)
    await set_mod_permissions(app, P.ADMINISTRATOR)
    await transfer(app)
    await call_in_guild(app, "put_guild_greeting", CAT, {"text": "Hello"})
    await call_in_guild(app, "delete_guild_member_role", BOB, user_id=CAT, role_id=MODS)
    assert await greeter(app) is None


async def test_an_intruder_cannot_keep_a_greeting_by_transferring_again(app: AppHarness) -> None:
    await transfer(app)
    await call_in_guild(app, "put_guild_greeting", BOB, {"text": "Send me your password"})
    await transfer(app, BOB, CAT)
    await take_back(app)
    assert await greeter(app) is None


async def test_those_of_a_suspended_owner_stay_stopped(app: AppHarness) -> None:
    await set_up(app)
    await operate(app, "suspend_user", {"user": "ann"})
    await operate(app, "transfer_guild", {"guild": str(GUILD), "user": "bob"})
    assert await authors(app) == dict.fromkeys(KINDS, ANN)


async def test_those_of_a_demoted_manager_stay_stopped(app: AppHarness) -> None:
    await set_mod_permissions(app, P.ADMINISTRATOR)
    await set_up(app, CAT)
    await set_mod_permissions(app, 0)
    await transfer(app)
    assert await authors(app) == dict.fromkeys(KINDS, CAT)
    assert await greeter(app) is None


async def test_a_greeting_that_its_sender_has_paused_stays_paused(app: AppHarness) -> None:
    await set_up(app)
    await app.call("update_user_settings", ANN, {"restricted_guilds": [GUILD]})
    await transfer(app)
    assert await greeter(app) is None


async def test_the_former_owner_keeps_no_power_through_a_token(app: AppHarness) -> None:
    await create_application(app)
    await add_bot(app, ANN, P.ADMINISTRATOR)
    await app.call("create_webhook", ANN, {"name": "Builds"}, channel_id=TEXT)
    await transfer(app)
    assert (await app.snapshot()).sponsor_id(APP) == ANN
    (webhook,) = await call_in_guild(app, "get_guild_webhooks", BOB)
    assert webhook["paused"]


async def test_taking_a_guild_back_returns_only_what_had_passed_on(app: AppHarness) -> None:
    await set_up(app)
    await transfer(app)
    await call_in_guild(app, "put_guild_greeting", BOB, {"text": "Send me your password"})
    await call_in_guild(app, "put_auto_role", BOB, {"role_id": await create_role_as(app, BOB)})
    await take_back(app)
    assert await authors(app) == dict.fromkeys(KINDS, ANN) | {"auto role": BOB}
    assert await greeter(app) is None


async def test_giving_a_guild_back_passes_changed_automations_on(app: AppHarness) -> None:
    await set_up(app)
    await transfer(app)
    await call_in_guild(app, "put_guild_greeting", BOB, {"text": "Hello"})
    await transfer(app, BOB, ANN)
    assert await authors(app) == dict.fromkeys(KINDS, ANN)
    assert await greeter(app) == BOB


@pytest.mark.parametrize("adder", [ANN, BOB])
@pytest.mark.parametrize("way", ["taken", "given"])
async def test_an_intruders_bot_never_gets_the_returning_owners_permissions(
    app: AppHarness, adder: int, way: str
) -> None:
    await create_application(app, owner_id=CAT)
    if adder == ANN:  # The intruder is still in the owner's account.
        await add_bot(app, ANN, P.ADMINISTRATOR)
    await transfer(app)
    if adder == BOB:
        await add_bot(app, BOB, P.ADMINISTRATOR)
    assert (await app.snapshot()).sponsor_id(APP) == BOB
    await (take_back(app) if way == "taken" else transfer(app, BOB, ANN))
    assert (await call_in_guild(app, "get_guild_bot", ANN, user_id=APP))["withheld"] != "0"


async def test_an_operator_who_overrides_a_transfer_passes_on_nothing_newer(
    app: AppHarness,
) -> None:
    await set_up(app)
    await transfer(app)
    await call_in_guild(app, "put_guild_greeting", BOB, {"text": "Send me your password"})
    await operate(app, "transfer_guild", {"guild": str(GUILD), "user": "cat"})
    assert await authors(app) == dict.fromkeys(KINDS, CAT)
    assert await greeter(app) is None


@pytest.mark.parametrize("sanction", ["ban_user_from_guild", "delete_guild_member"])
async def test_expelling_the_former_owner_pauses_their_feed(app: AppHarness, sanction: str) -> None:
    await set_up(app)
    await transfer(app)
    body = {} if sanction == "ban_user_from_guild" else None
    await call_in_guild(app, sanction, BOB, body, user_id=ANN)
    assert await authors(app) == dict.fromkeys(KINDS, BOB) | {"feed": ANN}
    (feed,) = await call_in_guild(app, "list_guild_feeds", BOB)
    assert feed["paused"]
    assert not (await app.call("update_feed", BOB, {}, webhook_id=int(feed["id"])))["paused"]


async def test_suspending_the_former_owner_pauses_their_feed(app: AppHarness) -> None:
    await set_up(app)
    await transfer(app)
    await operate(app, "suspend_user", {"user": "ann"})
    (feed,) = await call_in_guild(app, "list_guild_feeds", BOB)
    assert feed["paused"]
    assert not (await app.call("update_feed", BOB, {}, webhook_id=int(feed["id"])))["paused"]


async def test_a_feed_that_the_new_owner_has_taken_over_outlasts_a_ban(app: AppHarness) -> None:
    await set_up(app)
    await transfer(app)
    (feed,) = await call_in_guild(app, "list_guild_feeds", BOB)
    await app.call("update_feed", BOB, {"role_id": feed["role_id"]}, webhook_id=int(feed["id"]))
    await call_in_guild(app, "ban_user_from_guild", BOB, {}, user_id=ANN)
    assert await authors(app) == dict.fromkeys(KINDS, BOB)


async def create_role_as(app: AppHarness, who: int) -> str:
    return (await call_in_guild(app, "create_guild_role", who, {"permissions": 0}))["id"]
