"""Emojis of applications: their limits, and their use in reactions."""

from hearth.actions.bots.application_emojis import MOST_EMOJIS
from hearth.core import errors
from hearth.core.models.application_emojis import ApplicationEmoji
from hearth.core.operations import OPERATIONS, OPERATOR
from hearth.core.permissions import EVERYONE, P
from hearth.core.wire import decode
from hearth.world.gate import call
from tests.actions.house import ANN, BOB, GUILD, TEXT, House
from tests.actions.test_application_owners import create, wrong
from tests.pictures import data_uri, still

TICK = {"name": "tick", "image": data_uri(still())}


async def test_emojis_are_created_renamed_and_deleted(house: House) -> None:
    bot = await create(house)
    at = {"application_id": bot}
    tick = await house.call("create_application_emoji", bot, TICK, **at)
    cross = await house.call("create_application_emoji", BOB, TICK | {"name": "cross"}, **at)
    assert [each["user"]["id"] for each in (tick, cross)] == [str(bot), str(BOB)]
    assert await house.call("list_application_emojis", bot, **at) == {"items": [tick, cross]}
    one = {**at, "emoji_id": int(cross["id"])}
    for name, place in (("create_application_emoji", at), ("update_application_emoji", one)):
        refused = await house.refused(errors.INVALID_FORM, name, bot, TICK, **place)
        assert wrong(refused) == {"name": "APPLICATION_EMOJI_NAME_ALREADY_TAKEN"}
    await house.call("update_application_emoji", bot, {"name": "no"}, **one)
    assert await house.call("get_application_emoji", bot, **one) == cross | {"name": "no"}
    assert await house.owner.directory.asset(f"emojis/{cross['id']}") is not None
    await house.call("delete_application_emoji", bot, **one)
    assert await house.owner.directory.asset(f"emojis/{cross['id']}") is None
    await house.refused(errors.UNKNOWN_EMOJI, "get_application_emoji", bot, **one)


async def test_an_application_reaches_only_its_own_emojis(house: House) -> None:
    bot, other = await create(house), await create(house, "Ponger")
    tick = await house.call("create_application_emoji", bot, TICK, application_id=bot)
    at = {"application_id": other, "emoji_id": int(tick["id"])}
    await house.refused(errors.UNKNOWN_EMOJI, "delete_application_emoji", other, **at)


async def test_an_application_has_at_most_2000_emojis(house: House) -> None:
    bot = await create(house)
    await house.owner.write(
        [
            ApplicationEmoji(id=9000 + i, application_id=bot, name=f"e{i}", user_id=bot)
            for i in range(MOST_EMOJIS - 1)
        ]
    )
    await house.call("create_application_emoji", bot, TICK, application_id=bot)
    more = TICK | {"name": "more"}
    at = {"application_id": bot}
    refused = await house.refused(errors.MAX_EMOJIS, "create_application_emoji", bot, more, **at)
    assert refused.body["message"].endswith("(2000)")


async def test_only_the_bot_starts_a_reaction_with_its_emoji(house: House) -> None:
    bot = await create(house)
    join = OPERATIONS["join_bot"]
    await call(
        house.entry, join, OPERATOR, {"guild_id": GUILD}, decode(join.body, b'{"user":"pinger"}')
    )
    wish = {"permissions": EVERYONE & ~P.USE_EXTERNAL_EMOJIS}
    await house.call("update_guild_role", ANN, wish, guild_id=GUILD, role_id=GUILD)
    tick = await house.call("create_application_emoji", bot, TICK, application_id=bot)
    sent = await house.call("create_message", ANN, {"content": "Done?"}, channel_id=TEXT)
    message = {"channel_id": TEXT, "message_id": int(sent["id"])}
    at = {**message, "emoji_name": f"tick:{tick['id']}"}
    house.told()
    await house.refused(errors.UNKNOWN_EMOJI, "add_my_message_reaction", BOB, **at)
    await house.call("add_my_message_reaction", bot, **at)
    await house.call("add_my_message_reaction", ANN, **at)
    (reaction,) = (await house.call("get_message", ANN, **message))["reactions"]
    assert (reaction["emoji"]["id"], reaction["emoji"]["name"]) == (tick["id"], "tick")
    assert reaction["count"] == 2
