"""Threads as a person's client gets them: few at the start, and the others on request."""

import aiohttp

from tests.doors.conftest import Den


async def test_ready_has_joined_threads_and_opcode_14_brings_the_others(den: Den) -> None:
    ids: list[str] = []
    for kind in (11, 11, 12):
        made = await den.ann.post(f"/channels/{den.channel}/threads", {"name": "t", "type": kind})
        ids.append(made.body["id"])
    for id, text in zip(ids, (f"<@{den.bob.id}>", "@everyone", "@everyone"), strict=True):
        assert (await den.ann.post(f"/channels/{id}/messages", {"content": text})).status == 200
    gateway = await den.bob.connect()
    ((_, _, ready), *_) = gateway.dispatches
    (joined,) = ready["guilds"][0]["threads"]
    assert (joined["id"], joined["member"]["user_id"]) == (ids[0], str(den.bob.id))
    badges = {each["id"]: each["mention_count"] for each in ready["read_state"]["entries"]}
    assert [badges.get(id) for id in ids] == [1, 0, None]
    await gateway.send(14, {"guild_id": str(den.guild), "threads": True})
    synced = await gateway.event("THREAD_LIST_SYNC")
    assert [each["id"] for each in synced["threads"]] == ids[:2]
    assert [each["id"] for each in synced["members"]] == ids[:1]

    await den.ann.call("PATCH", f"/channels/{ids[0]}", json={"archived": True})
    form = aiohttp.FormData()
    form.add_field("files[0]", b"eggs", filename="a.txt")
    assert (await den.bob.call("POST", f"/channels/{ids[0]}/messages", data=form)).status == 200
    assert (await gateway.event("THREAD_MEMBER_UPDATE"))["id"] == ids[0]


async def test_private_threads_come_and_go_with_manage_threads(den: Den) -> None:
    bot, guild = den.bot(), f"/guilds/{den.guild}"
    made = await den.ann.post(f"/channels/{den.channel}/threads", {"name": "t", "type": 12})
    role = (await den.ann.post(f"{guild}/roles", {"permissions": str(1 << 34)})).body["id"]
    robot, person = await bot.connect(), await den.bob.connect()
    for who in (bot, den.bob):
        await den.ann.call("PUT", f"{guild}/members/{who.id}/roles/{role}")
    synced = await robot.event("THREAD_LIST_SYNC")
    assert [each["id"] for each in synced["threads"]] == [made.body["id"]]
    await den.ann.call("PATCH", f"{guild}/roles/{role}", json={"permissions": "0"})
    synced = await robot.event("THREAD_LIST_SYNC")
    assert (synced["threads"], synced["channel_ids"]) == ([], [str(den.channel)])
    assert (await person.event("THREAD_DELETE"))["id"] == made.body["id"]
