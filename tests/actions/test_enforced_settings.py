"""Privacy, emoji and two-factor settings hold on every path."""

from hearth.core.account_errors import MFA_NEEDED
from hearth.core.errors import CANNOT_MESSAGE_USER
from hearth.core.operations import Principal
from hearth.core.permissions import P
from tests.actions.house import ANN, BOB, CAT, GUILD, MODS, TEXT, House
from tests.actions.threads import say
from tests.pictures import data_uri, still


async def test_a_restricted_guild_gives_no_right_to_send_direct_messages(house: House) -> None:
    await house.call("update_user_settings", BOB, {"default_guilds_restricted": True})
    invite = await house.call("create_channel_invite", ANN, channel_id=TEXT)
    await house.call("leave_guild", BOB, guild_id=GUILD)
    await house.call("accept_invite", BOB, code=invite["code"])
    await house.owner.tasks.wait("restrict-guild")
    assert (await house.call("get_user_settings", BOB))["restricted_guilds"] == [str(GUILD)]
    dm = int((await house.call("create_dm", CAT, {"recipient_id": BOB}))["id"])
    house.told()
    await house.refused(CANNOT_MESSAGE_USER, "create_message", CAT, {"content": "x"}, channel_id=dm)
    await house.refused(CANNOT_MESSAGE_USER, "create_dm", CAT, {"recipients": [ANN, BOB]})
    await house.call("update_user_settings", BOB, {"restricted_guilds": []})
    await say(house, CAT, dm)


async def test_a_restriction_ends_an_earlier_conversation_except_with_friends(house: House) -> None:
    dm = int((await house.call("create_dm", CAT, {"recipient_id": BOB}))["id"])
    await say(house, CAT, dm)
    await house.call("update_user_settings", BOB, {"restricted_guilds": [GUILD]})
    house.told()
    await house.refused(CANNOT_MESSAGE_USER, "create_message", CAT, {"content": "x"}, channel_id=dm)
    await house.call("leave_guild", CAT, guild_id=GUILD)
    house.told()
    await house.refused(CANNOT_MESSAGE_USER, "create_message", CAT, {"content": "x"}, channel_id=dm)
    await house.call("create_relationship", CAT, {}, user_id=BOB)
    await house.call("create_relationship", BOB, {}, user_id=CAT)
    await say(house, CAT, dm)


async def test_emojis_that_the_author_may_not_use_become_text(house: House) -> None:
    form = {"name": "badge", "image": data_uri(still()), "roles": [MODS]}
    emoji = await house.call("create_guild_emoji", ANN, form, guild_id=GUILD)
    at, denial = {"channel_id": TEXT}, {"type": 1, "deny": P.USE_EXTERNAL_EMOJIS}
    await house.call("set_channel_permission_overwrite", ANN, denial, overwrite_id=BOB, **at)
    body = {"content": f"<:badge:{emoji['id']}> <a:foreign:77>"}
    for who, expected in ((CAT, body["content"]), (BOB, ":badge: :foreign:")):
        sent = await house.call("create_message", who, body, **at)
        edited = await house.call("update_message", who, body, message_id=int(sent["id"]), **at)
        assert sent["content"] == edited["content"] == expected
    for text in (
        "`{0}` {1} ``{0}``",
        "{1}\n```py\n{0}\n```",
        "\\`{1}`",
        "https://a.example/` {1} `",
    ):
        body = {"content": text.format("<a:foreign:77>", "<a:foreign:77>")}
        sent = await house.call("create_message", BOB, body, **at)
        assert sent["content"] == text.format("<a:foreign:77>", ":foreign:")


async def test_the_mfa_level_covers_operations_with_their_own_checks(house: House) -> None:
    invite = await house.call("create_channel_invite", BOB, channel_id=TEXT)
    house.principals[ANN] = Principal(kind="user", user_id=ANN, mfa=True)
    await house.call("set_guild_mfa_level", ANN, {"level": 1}, guild_id=GUILD)
    del house.principals[ANN]
    house.told()
    at = {"guild_id": GUILD, "user_id": BOB, "code": invite["code"]}
    for name in ("invite_revoke", "update_guild_member", "update_guild", "delete_guild"):
        await house.refused(MFA_NEEDED, name, ANN, {"flags": 4, "owner_id": BOB}, **at)
