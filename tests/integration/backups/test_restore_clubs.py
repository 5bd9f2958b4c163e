"""A restore brings back a club's characters, dates and rolls, but no access that has ended."""

from pathlib import Path
from typing import Any

import aiohttp

from tests.support.cli import hearth
from tests.support.harness import Server
from tests.support.integration.guests import Visit
from tests.support.integration.guilds import GuildEnv
from tests.support.integration.rollback import good
from tests.support.samples.images import data_uri, still

DATE = "Sat 2070-01-04 19:00 (UTC+01:00)"
EVENT = {
    "name": "Game night",
    "privacy_level": 2,
    "entity_type": 3,
    "entity_metadata": {"location": "The inn"},
    "scheduled_start_time": "2070-01-04T18:00:00Z",
    "scheduled_end_time": "2070-01-04T22:00:00Z",
}
CALENDAR = "/users/@me/calendar"


def restore(old: Server, backup: Path, data: Path) -> Server:
    """Replace a server, whose clients stay valid."""
    old.stop()
    good(hearth("admin", "--data", data, "restore", backup, "--newer", old.data))
    return Server(data, port=old.port).start()


async def download(server: Server, path: str) -> tuple[int, bytes]:
    async with aiohttp.ClientSession() as session, session.get(server.url + path) as response:
        return response.status, await response.read()


async def test_characters_dates_and_rolls_come_back(tmp_path: Path) -> None:
    old, backup = Server(tmp_path / "old").start(), tmp_path / "backup"
    env = GuildEnv(old)
    ann, bob, channel = env.ann, env.bob, f"/channels/{env.channel}"

    async def post_as(name: str, width: int) -> Any:
        form = {"name": name, "avatar": data_uri(still(width=width))}
        created = (await ann.post("/users/@me/characters", form)).body
        return (await env.say(ann, "d20", roll=True, character_id=created["id"]))["character"]

    mira, tor, kira = await post_as("Mira", 12), await post_as("Tor", 13), await post_as("Kira", 15)
    repainted = {"avatar": data_uri(still(width=14))}
    current = (await ann.patch(f"/users/@me/characters/{mira['id']}", repainted)).body
    form = {"question": {"text": "When?"}, "answers": [{"poll_media": {"text": DATE}}]}
    poll = f"{channel}/polls/{(await env.say(ann, '', poll=form))['id']}"
    await bob.put(f"{poll}/answers/@me", {"answer_ids": [1]})
    events = f"/guilds/{env.guild}/scheduled-events"
    event = f"{events}/{(await ann.post(events, EVENT)).body['id']}"
    await bob.put(f"{event}/users/@me", {"response": 0})
    kept, leaked = [(await each.put(CALENDAR)).body["path"] for each in (ann, bob)]
    messages = (await bob.get(f"{channel}/messages")).body
    old.admin_call("create_backup", {"directory": str(backup)})
    await ann.delete(f"/users/@me/characters/{tor['id']}")
    faceless = (await ann.patch(f"/users/@me/characters/{kira['id']}", {"avatar": None})).body
    await bob.delete(CALENDAR)
    renewed = (await bob.put(CALENDAR)).body["path"]

    new = restore(old, backup, tmp_path / "new")
    assert (await bob.get(f"{channel}/messages")).body == messages
    assert (await ann.get("/users/@me/characters")).body == [current, faceless]
    for character, status in (mira, 200), (current, 200), (tor, 404), (kira, 200):
        path = "/cdn/avatars/{id}/{avatar}".format(**character)
        assert (await download(new, path))[0] == status, character
    assert (await env.say(ann, "d20", roll=True))["roll"]["number"] == 4
    waiting = (await ann.get(f"{poll}/non-voters")).body["users"]
    assert [user["id"] for user in waiting] == [str(ann.id)]
    declined = (await ann.get(f"{event}/users?declined=true")).body
    assert [each["user_id"] for each in declined] == [str(bob.id)]
    assert b"Game night" in (await download(new, kept))[1]
    assert [(await download(new, path))[0] for path in (leaked, renewed)] == [404, 200]
    assert new.admin_call("check_storage")["faults"] == []
    for client in env.clients:
        await client.close()
    assert new.stop() == 0


async def test_a_removed_guest_stays_out(tmp_path: Path) -> None:
    old, backup = Server(tmp_path / "old").start(), tmp_path / "backup"
    old.admin_call("change_server_settings", {"values": {"registration.guests": "on"}})
    env = GuildEnv(old)
    visit = Visit(env, old)
    await visit.begin()
    messages = f"/channels/{visit.voice}/messages"
    author = (await visit.guest.post(messages, {"content": "Hello"})).body["author"]
    old.admin_call("create_backup", {"directory": str(backup)})
    assert (await env.ann.delete(f"/guilds/{env.guild}/members/{author['id']}")).status == 204

    new = restore(old, backup, tmp_path / "new")
    assert (await visit.guest.get(messages)).status in (401, 403, 404)
    newest = (await env.ann.get(messages)).body[0]
    assert (newest["content"], newest["author"]["guest"]) == ("Hello", True)
    assert new.admin_call("check_storage")["faults"] == []
    for client in env.clients:
        await client.close()
    assert new.stop() == 0
