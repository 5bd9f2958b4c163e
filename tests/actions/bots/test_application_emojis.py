"""Emojis of applications: their limits, and their use in reactions."""

from hearth.actions.bots.application_emojis import MAX_APPLICATION_EMOJIS
from hearth.core import errors
from hearth.core.bots.application_emojis import ApplicationEmoji
from hearth.core.operations import OPERATIONS, OPERATOR
from hearth.core.permissions import DEFAULT_PERMISSIONS, P
from hearth.core.serialization import decode
from hearth.runtime.dispatch import dispatch_operation
from tests.support.actions.app import ANN, BOB, GUILD, TEXT, AppHarness
from tests.support.actions.commands import create, field_errors
from tests.support.samples.images import data_uri, still

TICK = {"name": "tick", "image": data_uri(still())}


async def test_emojis_are_created_renamed_and_deleted(app: AppHarness) -> None:
    bot = await create(app)
    at = {"application_id": bot}
    tick = await app.call("create_application_emoji", bot, TICK, **at)
    cross = await app.call("create_application_emoji", BOB, TICK | {"name": "cross"}, **at)
    assert [item["user"]["id"] for item in (tick, cross)] == [str(bot), str(BOB)]
    assert await app.call("list_application_emojis", bot, **at) == {"items": [tick, cross]}
    one = {**at, "emoji_id": int(cross["id"])}
    for name, place in (("create_application_emoji", at), ("update_application_emoji", one)):
        error = await app.expect_error(errors.INVALID_FORM, name, bot, TICK, **place)
        assert field_errors(error) == {"name": "APPLICATION_EMOJI_NAME_ALREADY_TAKEN"}
    await app.call("update_application_emoji", bot, {"name": "no"}, **one)
    assert await app.call("get_application_emoji", bot, **one) == cross | {"name": "no"}
    assert await app.leader.metadata.asset(f"emojis/{cross['id']}") is not None
    await app.call("delete_application_emoji", bot, **one)
    assert await app.leader.metadata.asset(f"emojis/{cross['id']}") is None
    await app.expect_error(errors.UNKNOWN_EMOJI, "get_application_emoji", bot, **one)


async def test_an_application_reaches_only_its_own_emojis(app: AppHarness) -> None:
    bot, other = await create(app), await create(app, "Ponger")
    tick = await app.call("create_application_emoji", bot, TICK, application_id=bot)
    at = {"application_id": other, "emoji_id": int(tick["id"])}
    await app.expect_error(errors.UNKNOWN_EMOJI, "delete_application_emoji", other, **at)


async def test_an_application_has_at_most_2000_emojis(app: AppHarness) -> None:
    bot = await create(app)
    await app.leader.write(
        [
            ApplicationEmoji(id=9000 + i, application_id=bot, name=f"e{i}", user_id=bot)
            for i in range(MAX_APPLICATION_EMOJIS - 1)
        ]
    )
    await app.call("create_application_emoji", bot, TICK, application_id=bot)
    more = TICK | {"name": "more"}
    at = {"application_id": bot}
    error = await app.expect_error(errors.MAX_EMOJIS, "create_application_emoji", bot, more, **at)
    assert error.body["message"].endswith("(2000)")


async def test_only_the_bot_starts_a_reaction_with_its_emoji(app: AppHarness) -> None:
    bot = await create(app)
    join = OPERATIONS["join_bot"]
    await dispatch_operation(
        app.entry, join, OPERATOR, {"guild_id": GUILD}, decode(join.body, b'{"user":"pinger"}')
    )
    wish = {"permissions": DEFAULT_PERMISSIONS & ~P.USE_EXTERNAL_EMOJIS}
    await app.call("update_guild_role", ANN, wish, guild_id=GUILD, role_id=GUILD)
    tick = await app.call("create_application_emoji", bot, TICK, application_id=bot)
    sent = await app.call("create_message", ANN, {"content": "Done?"}, channel_id=TEXT)
    message = {"channel_id": TEXT, "message_id": int(sent["id"])}
    at = {**message, "emoji_name": f"tick:{tick['id']}"}
    app.take_events()
    await app.expect_error(errors.UNKNOWN_EMOJI, "add_my_message_reaction", BOB, **at)
    await app.call("add_my_message_reaction", bot, **at)
    await app.call("add_my_message_reaction", ANN, **at)
    (reaction,) = (await app.call("get_message", ANN, **message))["reactions"]
    assert (reaction["emoji"]["id"], reaction["emoji"]["name"]) == (tick["id"], "tick")
    assert reaction["count"] == 2
