"""Requests and responses of API versions before 10."""

import asyncio
import json

import aiohttp
import pytest

from hearth.core.errors import rate_limited
from hearth.net.rest.responses import error_response
from hearth.net.rest.versions import downgrade_error

WIDE = 1 << 38 | 2048


@pytest.fixture
async def call(guild_env):
    """Return a function that sends a request as the owner, and checks its status."""
    async with aiohttp.ClientSession(headers={"Authorization": guild_env.ann.token}) as http:

        async def call(method, path, body=None, status=(200, 201, 204), **more):
            url = f"{guild_env.server.url}/api{path}"
            async with http.request(method, url, json=body, **more) as response:
                assert response.status in status, await response.text()
                return await response.json(content_type=None)

        yield call


async def test_a_single_embed(guild_env, call):
    body = {"content": "a", "embed": {"title": "t"}}
    for version in ("", "/v6", "/v7", "/v8", "/v9"):
        path = f"{version}/channels/{guild_env.channel}/messages"
        form = aiohttp.FormData({"payload_json": json.dumps(body)})
        form.add_field("file", b"x", filename="a.txt")
        for message in (await call("POST", path, body), await call("POST", path, data=form)):
            assert message["embeds"] == [{"type": "rich", "title": "t"}]
        assert (await call("PATCH", f"{path}/{message['id']}", {"embed": None}))["embeds"] == []
    assert (await call("POST", path, {"embed": 5}, [400]))["code"] == 50035
    assert (await call("POST", path.replace("v9", "v10"), body))["embeds"] == []


async def test_permissions(guild_env, call):
    channel, id = f"/channels/{guild_env.channel}", str(guild_env.bob.id)
    body = {"type": "member", "allow": 64, "allow_new": "0", "deny": 2048, "deny_new": str(WIDE)}
    await call("PUT", f"/v6{channel}/permissions/{id}", body)
    current = {"id": id, "type": 1, "allow": "64", "deny": str(WIDE)}
    added = {"allow_new": "64", "deny_new": str(WIDE)}
    old = {"id": id, "type": "member", "allow": 64, "deny": WIDE}
    for version, expected in (("/v8", current), ("", current | added), ("/v7", old | added)):
        assert (await call("GET", version + channel))["permission_overwrites"] == [expected]
    saved = await call("PATCH", f"/v6{channel}", {"permission_overwrites": [old]})
    assert saved["permission_overwrites"] == [old | added]
    (guild,) = await call("GET", "/v6/users/@me/guilds")
    assert guild["permissions"] == int(guild["permissions_new"]) % 2**31


@pytest.mark.parametrize(
    ("version", "query", "body"),
    [
        ("v6", "delete-message-days=1&reason=spam%20%C3%A4", None),
        ("v9", "delete_message_days=1", {"reason": "spam ä"}),
        ("v10", "delete_message_seconds=60&reason=spam+%C3%A4", None),
    ],
)
async def test_a_ban_takes_its_fields_from_the_query(guild_env, call, version, query, body):
    message = await guild_env.say(guild_env.bob, "spam")
    path = f"/{version}/guilds/{guild_env.guild}/bans/{guild_env.bob.id}"
    await call("PUT", f"{path}?{query}", body)
    assert (await call("GET", path))["reason"] == "spam ä"
    async with asyncio.timeout(60):
        while (  # noqa: ASYNC110
            await guild_env.ann.get(f"/channels/{guild_env.channel}/messages/{message['id']}")
        ).status != 404:
            await asyncio.sleep(0.05)


async def test_old_routes(guild_env, call):
    channel, guild = f"/channels/{guild_env.channel}", f"/guilds/{guild_env.guild}"
    ids = [(await guild_env.say(guild_env.ann, text))["id"] for text in "ab"]
    await call("POST", f"/v8{channel}/messages/{ids[0]}/suppress-embeds", {"suppress": True})
    assert (await call("GET", f"{channel}/messages/{ids[0]}"))["flags"] == 4
    await call("POST", f"/v7{channel}/messages/bulk_delete", {"messages": ids})
    await call("GET", f"{channel}/messages/{ids[0]}", status=[404])
    await call("PATCH", f"/v6{guild}/embed", {"enabled": True})
    assert (await call("GET", f"/servers/{guild_env.guild}/embed.json"))["name"] == "Den"
    code = (await call("POST", f"{channel}/invites", {}))["code"]
    assert (await call("GET", f"/invite/{code}"))["code"] == code
    other = await call("POST", f"{guild}/channels", {"name": "other"})
    await call("POST", f"/channels/{other['id']}/threads", {"name": "there", "type": 11})
    await call("POST", f"{channel}/threads", {"name": "here", "type": 11})
    active = await call("GET", f"/v9{channel}/threads/active")
    assert ([item["name"] for item in active["threads"]], len(active["members"])) == (["here"], 1)
    await call("GET", f"/v10{channel}/threads/active", status=[404])


@pytest.mark.parametrize(
    ("path", "delay"), [("v7/a", 1500), ("v8/a", 1.5), ("a", 1.5), ("v6/webhooks/1/a", 1.5)]
)
def test_the_unit_of_retry_after(path, delay):
    response = downgrade_error(f"/api/{path}", error_response(rate_limited(1.5), 0))
    assert json.loads(response.body)["retry_after"] == delay
