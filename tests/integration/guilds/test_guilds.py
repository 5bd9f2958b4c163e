"""Events about bans, invites and changes of guilds, and the effects on sessions."""

from typing import Any

import pytest

from hearth.core.permissions import P
from tests.support.harness import PASSWORD, AdminError
from tests.support.integration.guilds import GuildEnv

GUILDS, MODERATION, INVITES = 1 << 0, 1 << 2, 1 << 6


async def marker(guild_env: GuildEnv, *clients: Any) -> None:
    """Wait until these clients have received all earlier events."""
    await guild_env.say(guild_env.ann, "marker")
    for client in clients:
        await client.event("MESSAGE_CREATE")


async def invite(guild_env: GuildEnv, **body: Any) -> str:
    response = await guild_env.ann.post(f"/channels/{guild_env.channel}/invites", body)
    assert response.status == 200, response.body
    return response.body["code"]


async def test_moderators_get_ban_events_and_the_member_is_removed(guild_env: GuildEnv) -> None:
    allowed, without = guild_env.bot(P.BAN_MEMBERS), guild_env.bot()
    auditor, deaf = guild_env.bot(P.VIEW_AUDIT_LOG), guild_env.bot(P.BAN_MEMBERS)
    wanted = GUILDS | MODERATION | 1 << 9
    for bot, intents in (
        (allowed, wanted),
        (without, wanted),
        (auditor, wanted),
        (deaf, 1 | 1 << 9),
    ):
        await bot.connect(intents=intents)
    await guild_env.bob.connect()
    await guild_env.ann.connect()
    message = await guild_env.say(guild_env.bob, "spam")
    path = f"/guilds/{guild_env.guild}/bans/{guild_env.bob.id}"
    response = await guild_env.ann.put(
        path, {"delete_message_seconds": 3600}, headers={"X-Audit-Log-Reason": "caf%C3%A9"}
    )
    assert response.status == 204
    gone = {"id": str(guild_env.guild), "removal": "banned"}
    assert (await guild_env.bob.event("GUILD_DELETE")) == gone
    for client in (allowed, auditor, guild_env.ann):
        event = await client.event("GUILD_BAN_ADD")
        assert (event["guild_id"], event["user"]["id"]) == (
            str(guild_env.guild),
            str(guild_env.bob.id),
        )
    assert (await guild_env.ann.event("GUILD_MEMBER_REMOVE"))["user"]["id"] == str(guild_env.bob.id)
    entry = await guild_env.ann.event("GUILD_AUDIT_LOG_ENTRY_CREATE")
    assert (entry["action_type"], entry["reason"]) == (22, "café")
    gone = await guild_env.ann.event("MESSAGE_DELETE_BULK")
    assert (gone["ids"], gone["channel_id"]) == ([message["id"]], str(guild_env.channel))
    assert (await guild_env.ann.get(path)).body["reason"] == "café"
    assert (await guild_env.ann.delete(path)).status == 204
    for client in (allowed, auditor, guild_env.ann):
        assert (await client.event("GUILD_BAN_REMOVE"))["user"]["id"] == str(guild_env.bob.id)
    await marker(guild_env, without, deaf)
    for client in (without, deaf):
        assert client.gateway is not None
        assert not {"GUILD_BAN_ADD", "GUILD_BAN_REMOVE"} & {*client.gateway.names()}


async def test_banned_users_cannot_rejoin(guild_env: GuildEnv) -> None:
    code = await invite(guild_env)
    path = f"/guilds/{guild_env.guild}/bans/{guild_env.bob.id}"
    await guild_env.ann.put(path, {})
    response = await guild_env.bob.post(f"/invites/{code}", {})
    assert (response.status, response.code) == (403, 40007)
    assert (await guild_env.bob.get(f"/guilds/{guild_env.guild}")).code == 50001
    with pytest.raises(AdminError, match="40007"):
        guild_env.server.join(guild_env.guild, guild_env.bob.name)
    await guild_env.ann.delete(path)
    assert (await guild_env.bob.post(f"/invites/{code}", {})).status == 200
    assert (await guild_env.bob.get(f"/guilds/{guild_env.guild}")).status == 200


async def test_invite_events_need_manage_channels(guild_env: GuildEnv) -> None:
    allowed, without = guild_env.bot(P.MANAGE_CHANNELS), guild_env.bot()
    # The permissions in the channel count, including overwrites.
    granted, denied = guild_env.bot(), guild_env.bot(P.MANAGE_CHANNELS)
    for bot, field in ((granted, "allow"), (denied, "deny")):
        response = await guild_env.ann.put(
            f"/channels/{guild_env.channel}/permissions/{bot.id}",
            {"type": 1, field: str(P.MANAGE_CHANNELS)},
        )
        assert response.status == 204
    for bot in (allowed, without, granted, denied):
        await bot.connect(intents=GUILDS | INVITES | 1 << 9)
    await guild_env.ann.connect()
    code = await invite(guild_env, max_uses=3)
    for client in (allowed, granted, guild_env.ann):
        event = await client.event("INVITE_CREATE")
        assert (event["code"], event["max_uses"], event["uses"]) == (code, 3, 0)
        assert event["inviter"]["id"] == str(guild_env.ann.id)
        assert event["channel_id"] == str(guild_env.channel)
    assert (await guild_env.ann.delete(f"/invites/{code}")).status == 200
    for client in (allowed, granted, guild_env.ann):
        event = await client.event("INVITE_DELETE")
        assert event == {
            "code": code,
            "guild_id": str(guild_env.guild),
            "channel_id": str(guild_env.channel),
        }
    await marker(guild_env, without, denied)
    for client in (without, denied):
        assert client.gateway is not None
        assert not {"INVITE_CREATE", "INVITE_DELETE"} & {*client.gateway.names()}


async def test_accepting_an_invite_sends_the_guild(guild_env: GuildEnv) -> None:
    code = await invite(guild_env)
    cat = guild_env.create_user("cat")
    await cat.connect()
    await guild_env.ann.connect()
    nobody = guild_env.create_user("nobody")
    nobody.token = "none"
    shown = await nobody.get(f"/invites/{code}?with_counts=true")
    assert (shown.status, shown.body["approximate_member_count"]) == (200, 2)
    assert (await cat.post(f"/invites/{code}", {})).body["new_member"] is True
    guild = await cat.event("GUILD_CREATE")
    assert guild["id"] == str(guild_env.guild)
    assert "unavailable" not in guild
    joined = await guild_env.ann.event("GUILD_MEMBER_ADD")
    assert joined["user"]["id"] == str(cat.id)
    greeting = await guild_env.ann.event("MESSAGE_CREATE")
    assert (greeting["type"], greeting["author"]["id"]) == (7, str(cat.id))


async def test_a_temporary_member_can_reload(guild_env: GuildEnv) -> None:
    code = await invite(guild_env, temporary=True)
    cat = guild_env.create_user("cat")
    gateway = await cat.connect()
    await guild_env.ann.connect()
    await cat.post(f"/invites/{code}", {})
    await cat.event("GUILD_CREATE")
    await guild_env.ann.event("GUILD_MEMBER_ADD")
    await gateway.close(1000)
    while (await guild_env.ann.event("PRESENCE_UPDATE"))["status"] != "offline":
        pass
    await cat.connect()
    assert (await guild_env.ann.event("PRESENCE_UPDATE"))["status"] == "online"
    assert (await cat.get(f"/guilds/{guild_env.guild}")).status == 200


@pytest.mark.parametrize("password", [PASSWORD])
async def test_all_members_are_notified_of_a_deleted_guild(guild_env: GuildEnv) -> None:
    bot = guild_env.bot()
    await bot.connect(intents=GUILDS)
    for client in (guild_env.ann, guild_env.bob):
        await client.connect()
    assert (await guild_env.bob.delete(f"/guilds/{guild_env.guild}")).code == 50013
    assert (await guild_env.ann.delete(f"/guilds/{guild_env.guild}")).code == 50035
    body = {"password": PASSWORD}
    assert (await guild_env.ann.post(f"/guilds/{guild_env.guild}/delete", body)).status == 204
    gone = {"id": str(guild_env.guild)}
    assert await bot.event("GUILD_DELETE") == gone
    for client in (guild_env.ann, guild_env.bob):
        assert await client.event("GUILD_DELETE") == {**gone, "removal": "deleted"}
    for path in (f"/guilds/{guild_env.guild}", f"/channels/{guild_env.channel}"):
        assert (await guild_env.ann.get(path)).status == 404
    # Their sessions continue.
    created = (await guild_env.bob.post("/guilds", {"name": "New"})).body
    assert (await guild_env.bob.event("GUILD_CREATE"))["id"] == created["id"]
    await guild_env.ann.post(f"/users/@me/former-guilds/{guild_env.guild}/restore", body)
    for client in (bot, guild_env.ann, guild_env.bob):
        assert (await client.event("GUILD_CREATE"))["id"] == gone["id"]
    await guild_env.say(guild_env.bob, "back")
    assert (await guild_env.ann.event("MESSAGE_CREATE"))["content"] == "back"


async def test_a_bot_deletes_its_guild_without_a_proof(guild_env: GuildEnv) -> None:
    bot = guild_env.bot()
    created = (await bot.post("/guilds", {"name": "New"})).body
    assert (await bot.delete(f"/guilds/{created['id']}")).status == 204


async def test_leaving_a_guild_sends_events(guild_env: GuildEnv) -> None:
    await guild_env.bob.connect()
    await guild_env.ann.connect()
    assert (await guild_env.bob.delete(f"/users/@me/guilds/{guild_env.guild}")).status == 204
    assert await guild_env.bob.event("GUILD_DELETE") == {"id": str(guild_env.guild)}
    assert (await guild_env.ann.event("GUILD_MEMBER_REMOVE"))["user"]["id"] == str(guild_env.bob.id)


@pytest.mark.parametrize("password", [PASSWORD])
async def test_changes_of_a_guild_are_announced(guild_env: GuildEnv) -> None:
    await guild_env.bob.connect()
    response = await guild_env.ann.patch(
        f"/guilds/{guild_env.guild}",
        {"name": "Forest", "owner_id": guild_env.bob.id, "password": PASSWORD},
    )
    assert (response.body["name"], response.body["owner_id"]) == ("Forest", str(guild_env.bob.id))
    event = await guild_env.bob.event("GUILD_UPDATE")
    assert (event["name"], event["owner_id"]) == ("Forest", str(guild_env.bob.id))
    # The new owner has all permissions.
    assert (await guild_env.bob.patch(f"/guilds/{guild_env.guild}", {"name": "Wood"})).status == 200


async def test_lists_are_sent_as_json_arrays(guild_env: GuildEnv) -> None:
    for path in ("roles", "channels"):
        response = await guild_env.ann.patch(f"/guilds/{guild_env.guild}/{path}", {"id": 1})
        assert (response.status, response.code) == (400, 50035)
    body = [{"id": str(guild_env.channel), "position": 9}]
    assert (await guild_env.ann.patch(f"/guilds/{guild_env.guild}/channels", body)).status == 204
    assert (await guild_env.ann.get(f"/channels/{guild_env.channel}")).body["position"] == 9
