"""Details of HTTP that unmodified client libraries need.

Each test names the library that fails without the detail. The libraries themselves run in
tests/conformance.
"""

import asyncio
import base64
import io
import json
import re
import time
from collections.abc import AsyncIterator, Iterator
from email.utils import parsedate_to_datetime
from typing import Any

import aiohttp
import pytest

from tests.support.harness import PASSWORD, ApiResponse, Gateway, Server
from tests.support.integration.guilds import GuildEnv

SNOWFLAKE = re.compile(r"[1-9][0-9]{16,19}")
TOKEN = re.compile(r"[\w-]{18,}\.[\w-]{6,}\.[\w-]{27,}")


async def ask(server: Server, method: str, path: str, **more: Any) -> ApiResponse:
    """Send one request to any path, with any headers."""
    async with (
        aiohttp.ClientSession() as http,
        http.request(method, server.url + path, **more) as response,
    ):
        return ApiResponse(response.status, response.headers, await response.text())


@pytest.fixture(scope="module")
def shared(server: Server) -> GuildEnv:
    """Create one guild for all tests of the module."""
    return GuildEnv(server)


@pytest.fixture
async def guild_env(shared: GuildEnv) -> AsyncIterator[GuildEnv]:
    """Yield the guild, and close its connections after the test."""
    yield shared
    for client in shared.clients:
        await client.close()
        client.gateway = None


@pytest.fixture(scope="module")
def strict(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Server]:
    """Start a server with the default limits."""
    running = Server(tmp_path_factory.mktemp("strict") / "data", scale=1.0).start()
    yield running
    assert running.stop() == 0


@pytest.fixture
async def busy(strict: Server) -> AsyncIterator[GuildEnv]:
    """Create a guild on the server with the default limits."""
    env = GuildEnv(strict)
    yield env
    for client in env.clients:
        await client.close()


# Replies


async def test_json_has_exactly_one_content_type(guild_env: GuildEnv) -> None:
    # With "; charset=utf-8", discord.py treats the body as text, and its login fails.
    answers = [
        await guild_env.ann.get("/users/@me"),
        await guild_env.ann.post(f"/guilds/{guild_env.guild}/channels", {"name": "made"}),
        await guild_env.ann.get("/channels/1"),
        await guild_env.ann.get("/nothing"),
        await guild_env.ann.post(f"/channels/{guild_env.channel}/messages", {"content": 5 * ["x"]}),
        await ask(guild_env.server, "GET", "/api/v10/users/@me"),
    ]
    assert [answer.status for answer in answers] == [200, 201, 404, 404, 400, 401]
    assert {answer.headers["Content-Type"] for answer in answers} == {"application/json"}


async def test_the_last_reply_of_a_connection_is_like_the_others(server: Server) -> None:
    # Hearth writes the first one itself, and aiohttp the second one.
    kept = await ask(server, "GET", "/api/v10/gateway")
    last = await ask(server, "GET", "/api/v10/gateway", headers={"Connection": "close"})
    assert {*last.headers} ^ {*kept.headers} == {"Connection"}
    for name in ("Content-Type", "Content-Length", "Server", "X-RateLimit-Bucket"):
        assert kept.headers[name] == last.headers[name]


async def test_empty_replies_have_no_content_type(guild_env: GuildEnv) -> None:
    response = await guild_env.ann.post(f"/channels/{guild_env.channel}/typing")
    assert response.status == 204
    assert response.body is None
    assert "Content-Type" not in response.headers


async def test_the_date_header_is_correct(guild_env: GuildEnv) -> None:
    # eris and JDA use it to compute the end of a rate limit.
    response = await guild_env.ann.get("/users/@me")
    received = parsedate_to_datetime(response.headers["Date"]).timestamp()
    assert abs(received - time.time()) < 5


async def test_ids_are_strings_as_long_as_discords(guild_env: GuildEnv) -> None:
    # Some libraries parse message links and expect 17 to 20 digits.
    message = await guild_env.say(guild_env.ann, "x")
    ids = [message["id"], message["channel_id"], message["author"]["id"], str(guild_env.guild)]
    assert all(SNOWFLAKE.fullmatch(item) for item in ids)
    created = (int(message["id"]) >> 22) + 1_420_070_400_000
    assert abs(created / 1000 - time.time()) < 5


async def test_times_have_microseconds_and_an_offset(guild_env: GuildEnv) -> None:
    message = await guild_env.say(guild_env.ann, "x")
    form = r"\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d\.\d{6}\+00:00"
    assert re.fullmatch(form, message["timestamp"])


async def test_tokens_have_the_same_format_as_discords(guild_env: GuildEnv) -> None:
    # hikari reads the user's ID from the first part, and rejects other tokens.
    bot, cat = guild_env.bot(), guild_env.create_user("cat", PASSWORD)
    login = await ask(
        guild_env.server,
        "POST",
        "/api/v10/auth/login",
        json={"login": cat.name, "password": PASSWORD},
    )
    for user_id, token in (
        (guild_env.ann.id, guild_env.ann.token),
        (cat.id, login.body["token"]),
        (bot.id, bot.token),
    ):
        assert TOKEN.fullmatch(token)
        owner = token.partition(".")[0]
        assert int(base64.urlsafe_b64decode(owner + "=" * (-len(owner) % 4))) == user_id


@pytest.mark.parametrize("prefix", ["", "Bot ", "Bearer "])
async def test_a_token_can_have_a_prefix(guild_env: GuildEnv, prefix: str) -> None:
    bot = guild_env.bot()
    headers = {"Authorization": prefix + bot.token}
    response = await ask(guild_env.server, "GET", "/api/v10/users/@me", headers=headers)
    assert response.body["id"] == str(bot.id)


# Versions, routes, methods


@pytest.mark.parametrize("base", ["/api", "/api/v6", "/api/v8", "/api/v9", "/api/v10"])
async def test_the_api_has_several_base_paths(guild_env: GuildEnv, base: str) -> None:
    headers = {"Authorization": guild_env.ann.token}
    response = await ask(guild_env.server, "GET", f"{base}/users/@me", headers=headers)
    assert (response.status, response.body["id"]) == (200, str(guild_env.ann.id))


@pytest.mark.parametrize("version", ["0", "5", "11"])
async def test_other_versions_are_rejected(guild_env: GuildEnv, version: str) -> None:
    response = await ask(guild_env.server, "GET", f"/api/v{version}/gateway")
    assert (response.status, response.code) == (400, 50041)


async def test_requests_without_a_valid_token_are_rejected(guild_env: GuildEnv) -> None:
    wanted = {"message": "401: Unauthorized", "code": 0}
    for headers in ({}, {"Authorization": "Bot nonsense"}, {"Authorization": ""}):
        response = await ask(guild_env.server, "GET", "/api/v10/users/@me", headers=headers)
        assert (response.status, response.body) == (401, wanted)


@pytest.mark.parametrize("path", ["/api/v10/nothing", "/api", "/api/v10", "/else", "/api/v10/"])
async def test_unknown_routes_are_not_found(guild_env: GuildEnv, path: str) -> None:
    response = await ask(
        guild_env.server, "GET", path, headers={"Authorization": guild_env.ann.token}
    )
    assert (response.status, response.body) == (404, {"message": "404: Not Found", "code": 0})


async def test_unknown_methods_are_rejected(guild_env: GuildEnv) -> None:
    response = await guild_env.ann.call("DELETE", "/users/@me")
    assert (response.status, response.body) == (
        405,
        {"message": "405: Method Not Allowed", "code": 0},
    )
    assert response.headers["Allow"] == "GET, PATCH"


async def test_a_trailing_slash_is_ignored(guild_env: GuildEnv) -> None:
    assert (await guild_env.ann.get("/users/@me/")).status == 200


async def test_the_server_reports_its_health(server: Server) -> None:
    response = await ask(server, "GET", "/healthz")
    assert (response.status, response.body) == (200, {"status": "ok"})


# Requests of libraries at login


@pytest.mark.parametrize(
    ("path", "wanted"),
    [
        ("/sticker-packs", {"sticker_packs": []}),
        ("/applications/{bot}/commands", []),
    ],
)
async def test_lists_of_missing_features_are_empty(
    guild_env: GuildEnv, path: str, wanted: Any
) -> None:
    # py-cord reads the sounds after READY, and crashes if the answer is 404.
    bot = guild_env.bot()
    response = await bot.get(path.format(guild=guild_env.guild, bot=bot.id))
    assert (response.status, response.body) == (200, wanted)


async def test_a_bot_can_read_its_user_and_application(guild_env: GuildEnv) -> None:
    bot = guild_env.bot()
    me = (await bot.get("/users/@me")).body
    assert (me["id"], me["bot"], me["username"]) == (str(bot.id), True, bot.name)
    for path in ("/oauth2/applications/@me", "/applications/@me"):
        application = (await bot.get(path)).body
        assert application["id"] == str(bot.id)
        assert application["bot"]["id"] == str(bot.id)
        assert application["owner"]["id"] == str(guild_env.ann.id)
        assert application["approximate_guild_count"] == 1


# Rate limits


def limit_headers(answer: ApiResponse) -> dict[str, str]:
    return {
        name: answer.headers[f"X-RateLimit-{name}"]
        for name in ("Limit", "Remaining", "Reset", "Reset-After", "Bucket")
    }


async def test_all_replies_contain_rate_limit_headers(busy: GuildEnv) -> None:
    path = f"/channels/{busy.channel}/messages"
    start = time.time()
    answers = [
        await busy.ann.post(path, {"content": "x"}),
        await busy.ann.post(path, {"content": ""}),
        await busy.ann.post(path, {"content": 5 * ["x"]}),
        await busy.ann.post(path, data=b"{", headers={"Content-Type": "application/json"}),
    ]
    assert [answer.status for answer in answers] == [200, 400, 400, 400]
    received = [limit_headers(answer) for answer in answers]
    assert [event["Remaining"] for event in received] == ["4", "3", "2", "1"]
    assert {event["Limit"] for event in received} == {"5"}
    assert len({event["Bucket"] for event in received}) == 1
    first = received[0]
    assert 0 < float(first["Reset-After"]) <= 5
    answered = float(first["Reset"]) - float(first["Reset-After"])
    assert start - 1 < answered < time.time() + 1
    stranger = busy.create_user("eve")
    assert limit_headers(await stranger.get(f"/channels/{busy.channel}"))["Remaining"]
    assert limit_headers(await stranger.get("/channels/5"))["Remaining"]


async def test_too_many_requests_are_rejected(busy: GuildEnv) -> None:
    path = f"/channels/{busy.channel}/messages"
    bodies = [await busy.ann.post(path, {"content": "x"}) for _ in range(6)]
    assert [answer.status for answer in bodies] == [200] * 5 + [429]
    last = bodies[-1]
    # Without the Via header, discord.py, disnake and py-cord raise an error instead of waiting.
    assert last.headers["Via"] == "1.1 hearth"
    assert last.headers["X-RateLimit-Scope"] == "user"
    assert "X-RateLimit-Global" not in last.headers
    assert limit_headers(last)["Remaining"] == "0"
    assert 1 <= int(last.headers["Retry-After"]) <= 5
    wait = last.body["retry_after"]
    assert isinstance(wait, float)
    assert 0 < wait <= 5
    assert last.body["global"] is False
    assert last.body["message"] == "You are being rate limited."
    # Requests of other users and in other channels are counted separately.
    assert (await busy.bob.post(path, {"content": "x"})).status == 200
    other = await busy.ann.post(f"/guilds/{busy.guild}/channels", {"name": "other"})
    path = f"/channels/{other.body['id']}/messages"
    assert (await busy.ann.post(path, {"content": "x"})).status == 200


async def test_a_global_limit_covers_all_requests(busy: GuildEnv) -> None:
    eve = busy.create_user("eve")
    answers = [await eve.get(f"/users/{n}") for n in range(1, 120)]
    limited = [answer for answer in answers if answer.headers.get("X-RateLimit-Scope") == "global"]
    assert limited
    first = limited[0]
    assert first.status == 429
    assert first.headers["X-RateLimit-Global"] == "true"
    assert first.headers["Via"]
    assert int(first.headers["Retry-After"]) == 1
    assert first.body["global"] is True


async def test_a_rate_limit_bucket_keeps_its_name(busy: GuildEnv) -> None:
    # discord.py builds new keys if the bucket of a route changes.
    bot = busy.bot()
    other = (await busy.ann.post(f"/guilds/{busy.guild}/channels", {"name": "b"})).body["id"]
    names: dict[str, set[str]] = {"post": set(), "delete": set(), "patch": set()}
    for channel in (busy.channel, other):
        path = f"/channels/{channel}/messages"
        response = await busy.ann.post(path, {"content": "x"})
        names["post"].add(limit_headers(response)["Bucket"])
        path = f"{path}/{response.body['id']}"
        names["patch"].add(limit_headers(await busy.ann.patch(path, {"content": "y"}))["Bucket"])
        names["delete"].add(limit_headers(await busy.ann.delete(path))["Bucket"])
    names["post"].add(
        limit_headers(await bot.post(f"/channels/{busy.channel}/messages", {"content": "x"}))[
            "Bucket"
        ]
    )
    assert [len(name) for name in names.values()] == [1, 1, 1]
    assert len(set.union(*names.values())) == 3


async def test_slow_mode_errors_say_when_to_retry(guild_env: GuildEnv) -> None:
    await guild_env.ann.patch(f"/channels/{guild_env.channel}", {"rate_limit_per_user": 60})
    await guild_env.say(guild_env.bob, "one")
    response = await guild_env.bob.post(
        f"/channels/{guild_env.channel}/messages", {"content": "two"}
    )
    assert (response.status, response.code) == (429, 20016)
    assert response.headers["Via"]
    assert 50 < response.body["retry_after"] <= 60


async def test_failed_logins_are_limited_by_address(strict: Server) -> None:
    # Send the requests at once, because one by one they could take longer than the first wait.
    bodies = [{"login": f"nobody{i}", "password": "wrong password"} for i in range(20)]
    requested = [ask(strict, "POST", "/api/v10/auth/login", json=body) for body in bodies]
    responses = await asyncio.gather(*requested)
    assert {answer.status for answer in responses} == {400, 429}
    assert [answer.status for answer in responses].count(400) >= 10
    refused = next(answer for answer in responses if answer.status == 429)
    assert refused.headers["Via"]
    assert 0 < refused.body["retry_after"] <= 60


# Requests of clients


async def test_ids_can_be_numbers_or_strings(guild_env: GuildEnv) -> None:
    # discord.py sends IDs as numbers in op 4 and 8, and as strings in HTTP bodies.
    first = await guild_env.say(guild_env.ann, "x")
    for message_id in (first["id"], int(first["id"])):
        reply = await guild_env.say(
            guild_env.ann, "y", message_reference={"message_id": message_id}
        )
        assert reply["message_reference"]["message_id"] == first["id"]
    gateway = await guild_env.ann.connect()
    for guild_id in (guild_env.guild, str(guild_env.guild)):
        await gateway.send(
            8, {"guild_id": guild_id, "user_ids": [guild_env.bob.id, str(guild_env.ann.id)]}
        )
        chunk = await gateway.event("GUILD_MEMBERS_CHUNK")
        assert len(chunk["members"]) == 2


async def test_permissions_can_be_numbers_or_strings(guild_env: GuildEnv) -> None:
    for permissions in (1024, "1024"):
        body = {"name": "r", "permissions": permissions}
        role = (await guild_env.ann.post(f"/guilds/{guild_env.guild}/roles", body)).body
        assert role["permissions"] == "1024"


def codes(tree: dict[str, Any], path: str = "") -> dict[str, list[str]]:
    """Return the codes of a form error by path, and check that errors have no other fields."""
    if "_errors" in tree:
        assert list(tree) == ["_errors"]
        assert all(error.keys() == {"code", "message"} for error in tree["_errors"])
        return {path: [error["code"] for error in tree["_errors"]]}
    found: dict[str, list[str]] = {}
    for key, value in tree.items():
        found |= codes(value, f"{path}.{key}".lstrip("."))
    return found


async def test_an_error_lists_all_invalid_fields(guild_env: GuildEnv) -> None:
    body = {
        "content": "x" * 16_001,
        "tts": "maybe",
        "embeds": [
            {"title": "fine"},
            {"title": "x" * 257, "fields": [{"name": "n", "value": "v"}, {"name": "n"}]},
        ],
        "message_reference": {"message_id": "abc"},
        "nonce": "x" * 26,
    }
    response = await guild_env.ann.post(f"/channels/{guild_env.channel}/messages", body)
    assert (response.status, response.code) == (400, 50035)
    assert response.body["message"] == "Invalid Form Body"
    assert codes(response.body["errors"]) == {
        "content": ["BASE_TYPE_MAX_LENGTH"],
        "tts": ["BOOLEAN_TYPE_CONVERT"],
        "embeds.1.title": ["BASE_TYPE_MAX_LENGTH"],
        "embeds.1.fields.1.value": ["BASE_TYPE_REQUIRED"],
        "message_reference.message_id": ["NUMBER_TYPE_COERCE"],
        "nonce": ["NONCE_TYPE_TOO_LONG"],
    }


async def test_paths_and_queries_are_validated_like_forms(guild_env: GuildEnv) -> None:
    response = await guild_env.ann.get("/channels/abc")
    assert codes(response.body["errors"]) == {"channel_id": ["NUMBER_TYPE_COERCE"]}
    response = await guild_env.ann.get(f"/channels/{guild_env.channel}/messages?limit=101&before=x")
    assert (response.status, response.code) == (400, 50035)
    assert codes(response.body["errors"]) == {
        "limit": ["NUMBER_TYPE_MAX"],
        "before": ["NUMBER_TYPE_COERCE"],
    }


@pytest.mark.parametrize(
    "raw",
    [
        b"{",
        b'{"content": "x"} y',
        b'{"content": "\xff"}',
        b'{"content": "\\ud800"}',
        b'{"other": ' + b"[" * 100_000 + b"]" * 100_000 + b"}",
    ],
    ids=["cut", "more", "not utf-8", "half a surrogate", "deep"],
)
async def test_invalid_json_is_rejected(guild_env: GuildEnv, raw: bytes) -> None:
    path, headers = f"/channels/{guild_env.channel}/messages", {"Content-Type": "application/json"}
    response = await guild_env.ann.post(path, data=raw, headers=headers)
    assert (response.status, response.code) == (400, 50109)
    assert response.body["message"] == "The request body contains invalid JSON."


async def test_json_can_have_a_byte_order_mark(guild_env: GuildEnv) -> None:
    path, headers = f"/channels/{guild_env.channel}/messages", {"Content-Type": "application/json"}
    data = '{"content": "saved by Windows"}'.encode("utf-8-sig")
    response = await guild_env.ann.post(path, data=data, headers=headers)
    assert (response.status, response.body["content"]) == (200, "saved by Windows")


async def test_json_must_be_an_object(guild_env: GuildEnv) -> None:
    response = await guild_env.ann.post(f"/channels/{guild_env.channel}/messages", [1])
    assert (response.status, response.code) == (400, 50035)


async def test_unknown_content_types_are_rejected(guild_env: GuildEnv) -> None:
    response = await guild_env.ann.post(
        f"/channels/{guild_env.channel}/messages", data=b"x", headers={"Content-Type": "text/plain"}
    )
    assert (response.status, response.code) == (400, 50035)
    assert codes(response.body["errors"]) == {"": ["CONTENT_TYPE_INVALID"]}


async def test_an_oversized_body_is_rejected(guild_env: GuildEnv) -> None:
    data = io.BytesIO(json.dumps({"content": "x" * 2_000_000}).encode())
    headers = {"Content-Type": "application/json"}
    response = await guild_env.ann.post(
        f"/channels/{guild_env.channel}/messages", data=data, headers=headers
    )
    assert (response.status, response.code) == (413, 40005)


async def test_multipart_bodies_can_contain_json(guild_env: GuildEnv) -> None:
    # discord.py and discord.js use multipart whenever a message could have files.
    form = aiohttp.FormData(default_to_multipart=True)
    form.add_field("payload_json", json.dumps({"content": "x", "tts": False}))
    response = await guild_env.ann.post(f"/channels/{guild_env.channel}/messages", data=form)
    assert (response.status, response.body["content"]) == (200, "x")
    form = aiohttp.FormData(default_to_multipart=True)
    form.add_field("payload_json", "{")
    response = await guild_env.ann.post(f"/channels/{guild_env.channel}/messages", data=form)
    assert response.code == 50109


async def test_multipart_bodies_can_contain_single_fields(guild_env: GuildEnv) -> None:
    form = aiohttp.FormData(default_to_multipart=True)
    form.add_field("content", "from a form")
    form.add_field("tts", "false")
    response = await guild_env.ann.post(f"/channels/{guild_env.channel}/messages", data=form)
    assert (response.status, response.body["content"]) == (200, "from a form")


async def test_unexpected_files_are_rejected_by_name(guild_env: GuildEnv) -> None:
    form = aiohttp.FormData()
    form.add_field("payload_json", json.dumps({"name": "xy"}))
    form.add_field("files[3]", b"data", filename="a.txt")
    response = await guild_env.ann.call("PATCH", f"/guilds/{guild_env.guild}", data=form)
    assert (response.status, response.code) == (400, 50035)
    assert codes(response.body["errors"]) == {"files[3]": ["FILES_NOT_ALLOWED"]}


async def test_invalid_multipart_bodies_are_rejected(guild_env: GuildEnv) -> None:
    kind = "multipart/form-data; boundary=x"
    for raw in (b"--y\r\n", b"--x\r\nContent-Disposition: form-data"):
        response = await guild_env.ann.post(
            f"/channels/{guild_env.channel}/messages", data=raw, headers={"Content-Type": kind}
        )
        assert response.status == 400


async def test_expensive_multipart_bodies_are_rejected(guild_env: GuildEnv) -> None:
    async def status(preamble: bytes = b"", header: bytes = b"A: b", parts: int = 1) -> int:
        part = b'--x\r\nContent-Disposition: form-data; name="content"\r\n%b\r\n\r\nhi-\r\n'
        raw = preamble + part % header * parts + b"--x--\r\n"
        headers = {"Content-Type": "multipart/form-data; boundary=x"}
        path = f"/channels/{guild_env.channel}/messages"
        return (await guild_env.ann.post(path, data=raw, headers=headers)).status

    assert await status(b"A preamble\r\n", b"Content-Type: text/plain; charset=latin1", 100) == 200
    assert await status(preamble=b"\n" * 1000) == 400
    assert await status(header=b"A: " + b";" * 8000, parts=10) == 400
    assert await status(header=b"Content-Type: text/plain; charset=punycode") == 400


async def test_urlencoded_forms_are_accepted(guild_env: GuildEnv) -> None:
    response = await guild_env.ann.post(
        f"/channels/{guild_env.channel}/messages", data={"content": "grüß dich", "tts": "false"}
    )
    assert (response.status, response.body["content"]) == (200, "grüß dich")


async def test_urlencoded_forms_can_have_payload_json(guild_env: GuildEnv) -> None:
    path = f"/channels/{guild_env.channel}/messages"
    response = await guild_env.ann.post(path, data={"payload_json": '{"content": "grüß & dich"}'})
    assert (response.status, response.body["content"]) == (200, "grüß & dich")
    assert (await guild_env.ann.post(path, data={"payload_json": "{"})).code == 50109


@pytest.mark.parametrize(
    ("text", "told"),
    [("True", True), ("true", True), ("1", True), ("False", False), ("false", False), ("0", False)],
)
async def test_query_parameters_can_be_booleans(guild_env: GuildEnv, text: str, told: bool) -> None:
    response = await guild_env.ann.get(f"/guilds/{guild_env.guild}?with_counts={text}")
    assert response.status == 200
    assert ("approximate_member_count" in response.body) == told


# The audit log reason


async def reason_of(guild_env: GuildEnv, gateway: Gateway, header: str) -> Any:
    response = await guild_env.ann.post(
        f"/guilds/{guild_env.guild}/roles", {"name": "r"}, headers={"X-Audit-Log-Reason": header}
    )
    assert response.status == 200, response.body
    return (await gateway.event("GUILD_AUDIT_LOG_ENTRY_CREATE")).get("reason")


async def test_an_audit_log_reason_is_percent_encoded(guild_env: GuildEnv) -> None:
    gateway = await guild_env.ann.connect()
    assert (
        await reason_of(guild_env, gateway, "gr%C3%BC%C3%9Fe%20%26%20k%C3%BCsse") == "grüße & küsse"
    )
    assert await reason_of(guild_env, gateway, "plain words") == "plain words"
    assert await reason_of(guild_env, gateway, "%F0%9F%94%A5" * 512) == "🔥" * 512


@pytest.mark.parametrize("header", ["x" * 513, "%20", "%FF%FE", "\udcff"])
async def test_a_long_audit_log_reason_is_rejected(guild_env: GuildEnv, header: str) -> None:
    head = (
        f"POST /api/v10/guilds/{guild_env.guild}/roles HTTP/1.1\r\nHost: x\r\nConnection: close\r\n"
        f"Authorization: {guild_env.ann.token}\r\nContent-Type: application/json\r\n"
        f"Content-Length: 2\r\nX-Audit-Log-Reason: {header}\r\n\r\n{{}}"
    )
    reader, writer = await asyncio.open_connection("127.0.0.1", guild_env.server.port)
    writer.write(head.encode(errors="surrogateescape"))
    raw = await reader.read()
    writer.close()
    await writer.wait_closed()
    start, _, body = raw.partition(b"\r\n\r\n")
    answer = ApiResponse(int(start.split()[1]), {}, body.decode())
    assert (answer.status, answer.code) == (400, 50035)
    assert codes(answer.body["errors"]) == {"reason": ["BASE_TYPE_BAD_LENGTH"]}
