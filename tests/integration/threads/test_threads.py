"""Threads as a user's client gets them: few at the start, and the others on request."""

import aiohttp

from tests.support.integration.guilds import GuildEnv


async def test_ready_has_joined_threads_and_opcode_14_brings_the_others(
    guild_env: GuildEnv,
) -> None:
    ids: list[str] = []
    for kind in (11, 11, 12):
        created = await guild_env.ann.post(
            f"/channels/{guild_env.channel}/threads", {"name": "t", "type": kind}
        )
        ids.append(created.body["id"])
    for id, text in zip(ids, (f"<@{guild_env.bob.id}>", "@everyone", "@everyone"), strict=True):
        assert (
            await guild_env.ann.post(f"/channels/{id}/messages", {"content": text})
        ).status == 200
    gateway = await guild_env.bob.connect()
    ((_, _, ready), *_) = gateway.dispatches
    (joined,) = ready["guilds"][0]["threads"]
    assert (joined["id"], joined["member"]["user_id"]) == (ids[0], str(guild_env.bob.id))
    badges = {entry["id"]: entry["mention_count"] for entry in ready["read_state"]["entries"]}
    assert [badges.get(id) for id in ids] == [1, 0, None]
    await gateway.send(14, {"guild_id": str(guild_env.guild), "threads": True})
    synced = await gateway.event("THREAD_LIST_SYNC")
    assert [thread["id"] for thread in synced["threads"]] == ids[:2]
    assert [member["id"] for member in synced["members"]] == ids[:1]

    await guild_env.ann.call("PATCH", f"/channels/{ids[0]}", json={"archived": True})
    form = aiohttp.FormData()
    form.add_field("files[0]", b"eggs", filename="a.txt")
    assert (
        await guild_env.bob.call("POST", f"/channels/{ids[0]}/messages", data=form)
    ).status == 200
    assert (await gateway.event("THREAD_MEMBER_UPDATE"))["id"] == ids[0]


async def test_private_threads_come_and_go_with_manage_threads(guild_env: GuildEnv) -> None:
    bot, guild = guild_env.bot(), f"/guilds/{guild_env.guild}"
    created = await guild_env.ann.post(
        f"/channels/{guild_env.channel}/threads", {"name": "t", "type": 12}
    )
    role = (await guild_env.ann.post(f"{guild}/roles", {"permissions": str(1 << 34)})).body["id"]
    robot, user = await bot.connect(), await guild_env.bob.connect()
    for who in (bot, guild_env.bob):
        await guild_env.ann.call("PUT", f"{guild}/members/{who.id}/roles/{role}")
    synced = await robot.event("THREAD_LIST_SYNC")
    assert [thread["id"] for thread in synced["threads"]] == [created.body["id"]]
    await guild_env.ann.call("PATCH", f"{guild}/roles/{role}", json={"permissions": "0"})
    synced = await robot.event("THREAD_LIST_SYNC")
    assert (synced["threads"], synced["channel_ids"]) == ([], [str(guild_env.channel)])
    assert (await user.event("THREAD_DELETE"))["id"] == created.body["id"]


async def test_a_request_to_the_moderators_follows_the_role(guild_env: GuildEnv) -> None:
    ann, bob, guild = guild_env.ann, guild_env.bob, f"/guilds/{guild_env.guild}"
    channel = f"/channels/{guild_env.channel}"
    role = (await ann.post(f"{guild}/roles", {"permissions": str(1 << 34)})).body["id"]
    await ann.put(f"{guild}/members/{bob.id}/roles/{role}")
    await ann.put(f"{guild}/contact", {"channel_id": guild_env.channel, "role_id": role})
    thread = (await ann.post(f"{channel}/contact", {"name": "t", "content": "Help"})).body["id"]
    assert (await bob.post(f"/channels/{thread}/messages", {"content": "Yes?"})).status == 200
    gateway = await bob.connect()
    await ann.delete(f"{guild}/members/{bob.id}/roles/{role}")
    assert (await gateway.event("THREAD_DELETE"))["id"] == thread
    await ann.post(f"/channels/{thread}/messages", {"content": "Secret"})
    await ann.post(f"{channel}/messages", {"content": "Open"})
    assert (await gateway.event("MESSAGE_CREATE"))["content"] == "Open"
