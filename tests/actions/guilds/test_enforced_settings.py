"""Privacy, emoji and two-factor settings hold on every path."""

from hearth.core.errors import CANNOT_MESSAGE_USER, MFA_NEEDED
from hearth.core.operations import Principal
from hearth.core.permissions import P
from tests.support.actions.app import ANN, BOB, CAT, GUILD, MODS, TEXT, AppHarness
from tests.support.actions.threads import send_message
from tests.support.samples.images import data_uri, still


async def test_a_restricted_guild_gives_no_right_to_send_direct_messages(app: AppHarness) -> None:
    await app.call("update_user_settings", BOB, {"default_guilds_restricted": True})
    invite = await app.call("create_channel_invite", ANN, channel_id=TEXT)
    await app.call("leave_guild", BOB, guild_id=GUILD)
    await app.call("accept_invite", BOB, code=invite["code"])
    await app.leader.tasks.wait("follow-up")
    assert (await app.call("get_user_settings", BOB))["restricted_guilds"] == [str(GUILD)]
    dm = int((await app.call("create_dm", CAT, {"recipient_id": BOB}))["id"])
    app.take_events()
    await app.expect_error(
        CANNOT_MESSAGE_USER, "create_message", CAT, {"content": "x"}, channel_id=dm
    )
    await app.expect_error(CANNOT_MESSAGE_USER, "create_dm", CAT, {"recipients": [ANN, BOB]})
    await app.call("update_user_settings", BOB, {"restricted_guilds": []})
    await send_message(app, CAT, dm)


async def test_a_restriction_ends_an_earlier_conversation_except_with_friends(
    app: AppHarness,
) -> None:
    dm = int((await app.call("create_dm", CAT, {"recipient_id": BOB}))["id"])
    await send_message(app, CAT, dm)
    await app.call("update_user_settings", BOB, {"restricted_guilds": [GUILD]})
    app.take_events()
    await app.expect_error(
        CANNOT_MESSAGE_USER, "create_message", CAT, {"content": "x"}, channel_id=dm
    )
    await app.call("leave_guild", CAT, guild_id=GUILD)
    app.take_events()
    await app.expect_error(
        CANNOT_MESSAGE_USER, "create_message", CAT, {"content": "x"}, channel_id=dm
    )
    await app.call("create_relationship", CAT, {}, user_id=BOB)
    await app.call("create_relationship", BOB, {}, user_id=CAT)
    await send_message(app, CAT, dm)


async def test_emojis_that_the_author_may_not_use_become_text(app: AppHarness) -> None:
    form = {"name": "badge", "image": data_uri(still()), "roles": [MODS]}
    emoji = await app.call("create_guild_emoji", ANN, form, guild_id=GUILD)
    at, denial = {"channel_id": TEXT}, {"type": 1, "deny": P.USE_EXTERNAL_EMOJIS}
    await app.call("set_channel_permission_overwrite", ANN, denial, overwrite_id=BOB, **at)
    body = {"content": f"<:badge:{emoji['id']}> <a:foreign:77>"}
    for who, expected in ((CAT, body["content"]), (BOB, ":badge: :foreign:")):
        sent = await app.call("create_message", who, body, **at)
        edited = await app.call("update_message", who, body, message_id=int(sent["id"]), **at)
        assert sent["content"] == edited["content"] == expected
    for text in (
        "`{0}` {1} ``{0}``",
        "{1}\n```py\n{0}\n```",
        "\\`{1}`",
        "https://a.example/` {1} `",
    ):
        body = {"content": text.format("<a:foreign:77>", "<a:foreign:77>")}
        sent = await app.call("create_message", BOB, body, **at)
        assert sent["content"] == text.format("<a:foreign:77>", ":foreign:")


async def test_the_mfa_level_covers_operations_with_their_own_checks(app: AppHarness) -> None:
    invite = await app.call("create_channel_invite", BOB, channel_id=TEXT)
    app.principals[ANN] = Principal(kind="user", user_id=ANN, mfa=True)
    await app.call("set_guild_mfa_level", ANN, {"level": 1}, guild_id=GUILD)
    del app.principals[ANN]
    app.take_events()
    at = {"guild_id": GUILD, "user_id": BOB, "code": invite["code"]}
    for name in ("invite_revoke", "update_guild_member", "update_guild", "delete_guild"):
        await app.expect_error(MFA_NEEDED, name, ANN, {"flags": 4, "owner_id": BOB}, **at)
