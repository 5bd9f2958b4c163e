"""The commands of `hearth admin` by subject, with and without a running server."""

import json
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import aiohttp
import pytest
from click.testing import CliRunner

from hearth.cli import main
from hearth.commands.formatting import format_size
from tests.support.cli import hearth_in_terminal
from tests.support.harness import PASSWORD, Server
from tests.support.integration.guilds import GuildEnv
from tests.support.samples.images import data_uri, still


def run(data: Path, *words: str | int, stdin: str | None = None) -> tuple[int, str]:
    """Return the exit code and the whole output of `hearth admin WORDS`."""
    done = CliRunner().invoke(main, ["admin", "--data", str(data), *map(str, words)], input=stdin)
    return done.exit_code, done.output


def admin(data: Path, *words: str | int, stdin: str | None = None) -> dict[str, Any]:
    """Return the JSON that `hearth admin WORDS --json` prints, and check that there is text output
    too.
    """
    code, reported = run(data, *words, "--json", stdin=stdin)
    assert code == 0, reported
    assert len(reported.splitlines()) == 1
    return json.loads(reported)


def shown(data: Path, *words: str | int) -> str:
    """Return the text output of a reading command."""
    code, reported = run(data, *words)
    assert code == 0, reported
    return reported


def expect_error(data: Path, *words: str | int) -> str:
    """Return the error message of a command."""
    code, reported = run(data, *words)
    assert code == 1, reported
    return reported.splitlines()[-1].removeprefix("Error: ")


@pytest.fixture(params=["with a server", "without a server"])
def data(request: pytest.FixtureRequest, tmp_path: Path) -> Iterator[Path]:
    """Return a data directory with ann, bob, cat, and ann's guild Den with her bot. It is used with
    and without a server.
    """
    path = tmp_path / "data"
    server = Server(path).start()
    try:
        for name in ("ann", "bob", "cat"):
            server.admin_call("create_user", {"username": name, "password": PASSWORD})
        guild, _ = server.guild("Den", "ann")
        server.join(guild, "bob")
        server.bot("pinger", "ann", guild, 8)
        if request.param == "without a server":
            assert server.stop() == 0
        yield path
    finally:
        if server.process is not None:
            assert server.stop() == 0


def test_user_commands(data: Path) -> None:
    users = admin(data, "user", "list")["users"]
    assert [(user["username"], user["state"]) for user in users] == [
        ("ann", "active"),
        ("bob", "active"),
        ("cat", "active"),
    ]
    assert users[0].keys() == {"id", "username", "state", "created_at"}
    rest = admin(data, "user", "list", "--after", users[0]["id"], "--limit", 1)["users"]
    assert [item["username"] for item in rest] == ["bob"]
    assert "bob active" in shown(data, "user", "list")
    ann = admin(data, "user", "show", "ann")
    assert ann["guilds"] == [{"id": ann["guilds"][0]["id"], "name": "Den", "owner": True}]
    assert (ann["bots"], ann["bot"], ann["mfa"], ann["sessions"]) == (["pinger"], False, False, 1)
    assert "owns Den" in shown(data, "user", "show", "ann")
    admin(data, "user", "disable", "cat")
    assert admin(data, "user", "show", "cat")["state"] == "suspended"
    assert expect_error(data, "user", "show", "nobody").startswith("There is no such user;")


def test_session_commands(data: Path) -> None:
    admin(data, "user", "token", "bob")
    first, second = admin(data, "user", "sessions", "bob")["sessions"]
    assert first.keys() == {"id", "os", "platform", "created_at", "last_used_at"}
    assert first["id"] in shown(data, "user", "sessions", "bob")
    assert admin(data, "user", "logout", "bob", "--session", first["id"]) == {"ended": 1}
    assert admin(data, "user", "sessions", "bob")["sessions"] == [second]
    assert "no such session" in expect_error(
        data, "user", "logout", "bob", "--session", first["id"]
    )
    assert admin(data, "user", "logout", "bob") == {"ended": 1}
    assert admin(data, "user", "sessions", "bob") == {"sessions": []}
    (bot,) = admin(data, "bot", "list")["bots"]
    assert (bot["username"], bot["owner"], bot["state"]) == ("pinger", "ann", "active")
    before = admin(data, "user", "sessions", "pinger")["sessions"]
    assert admin(data, "bot", "token", "pinger").keys() == {"token"}
    after = admin(data, "user", "sessions", "pinger")["sessions"]
    assert len(after) == 1
    assert after[0]["id"] != before[0]["id"]
    assert "pinger" in shown(data, "bot", "list")
    assert expect_error(data, "bot", "token", "ann")
    actions = [entry["action"] for entry in admin(data, "log")["entries"]]
    assert actions[:2] == ["reset_bot_token", "end_sessions"]
    assert "create_token" in actions


def test_guild_commands(data: Path) -> None:
    (guild_env,) = admin(data, "guild", "list")["guilds"]
    assert (guild_env["name"], guild_env["members"], guild_env["channels"]) == ("Den", 3, 4)
    assert (guild_env["files"], guild_env["file_bytes"]) == (0, 0)
    assert "Den: 3 members" in shown(data, "guild", "list")
    details = admin(data, "guild", "show", "Den")
    assert details["owner"] == "ann"
    assert {item["name"] for item in details["channel_list"]} >= {"general", "General"}
    received = shown(data, "guild", "show", guild_env["id"])
    assert "of ann" in received
    assert " general (text)" in received
    members = admin(data, "guild", "members", "Den")["members"]
    assert [member["user"]["username"] for member in members] == ["ann", "bob", "pinger"]
    assert "bob since" in shown(data, "guild", "members", "Den", "--limit", 2)
    usage = {"id": guild_env["id"], "name": "Den", "messages": 0, "message_bytes": 0}
    assert admin(data, "guild", "usage") == {"guilds": [{**usage, "files": 0, "file_bytes": 0}]}
    assert admin(data, "guild", "usage", "Den") == admin(data, "guild", "usage")
    assert admin(data, "guild", "transfer", "Den", "bob") == {"id": guild_env["id"]}
    assert admin(data, "guild", "show", "Den")["owner"] == "bob"
    assert "are not a member" in expect_error(data, "guild", "transfer", "Den", "cat")
    assert "bot" in expect_error(data, "guild", "transfer", "Den", "pinger")
    assert admin(data, "guild", "delete", "Den") == {"id": guild_env["id"]}
    assert admin(data, "guild", "list") == {"guilds": []}
    assert expect_error(data, "guild", "delete", "Den").startswith("There is no such guild;")
    assert admin(data, "check") == {"faults": []}


def test_invite_role_and_ban_commands(data: Path) -> None:
    channel = next(
        item["id"]
        for item in admin(data, "guild", "show", "Den")["channel_list"]
        if item["name"] == "general"
    )
    code = admin(data, "invite", "create", channel, "--max-age", 0, "--max-uses", 3)["id"]
    (invite,) = admin(data, "invite", "list", "Den")["invites"]
    assert (invite["code"], invite["max_uses"], invite["expires_at"]) == (code, 3, None)
    assert code in shown(data, "invite", "list", "Den")
    assert admin(data, "invite", "delete", code) == {"id": code}
    assert expect_error(data, "invite", "delete", code).startswith("There is no such invite;")
    roles = admin(data, "role", "list", "Den")["roles"]
    assert {role["name"] for role in roles} == {"@everyone", "pinger"}
    assert "@everyone" in shown(data, "role", "list", "Den")
    assert expect_error(data, "role", "grant", "Den", "bob", "mods").startswith(
        "There is no such role"
    )
    assert "a bot's own" in expect_error(data, "role", "grant", "Den", "bob", "pinger")
    assert admin(data, "ban", "add", "Den", "bob", "--reason", "spam").keys() == {"id"}
    (ban,) = admin(data, "ban", "list", "Den")["bans"]
    assert (ban["user"]["username"], ban["reason"]) == ("bob", "spam")
    assert "bob: spam" in shown(data, "ban", "list", "Den")
    assert "permission" in expect_error(data, "ban", "add", "Den", "ann").lower()
    assert admin(data, "ban", "remove", "Den", "bob") == {"id": ban["user"]["id"]}
    assert (
        expect_error(data, "ban", "remove", "Den", "bob") == "They are not banned from that guild."
    )
    assert admin(data, "ban", "list", "Den") == {"bans": []}
    assert shown(data, "ban", "list", "Den") == "There are none.\n"


def test_stats_are_printed(data: Path) -> None:
    stats = admin(data, "stats")
    keys = {"version", "totals", "messages", "search", "disk", "disk_free", "voice", "damage"}
    assert stats.keys() == keys
    totals = {"users": 3, "bots": 1, "guilds": 1, "channels": 4, "members": 3, "files": 0}
    assert stats["totals"] == {**totals, "invites": 0, "bans": 0, "file_bytes": 0}
    assert stats["disk"].keys() == {
        "metadata",
        "messages",
        "search",
        "files",
        "cache",
        "backups",
        "other",
    }
    assert stats["disk"]["metadata"] > 0
    assert stats["search"].keys() == {"documents", "behind_s", "built"}
    assert {"guilds 1", "files 0 (0 bytes)"} <= set(shown(data, "stats").splitlines())


@pytest.mark.parametrize(
    ("count", "text"),
    [
        (1, "1 byte"),
        (999, "999 bytes"),
        (1000, "1.0 kB"),
        (37_396_480, "37 MB"),
        (999_300_000, "999 MB"),
        (1_200_000_000_000, "1.2 TB"),
    ],
)
def test_sizes_are_printed_with_units(count: int, text: str) -> None:
    assert format_size(count) == text


def test_deleting_asks_for_confirmation_in_a_terminal(data: Path) -> None:
    """Users confirm with yes or no. Scripts and `--yes` need no confirmation."""
    args = "admin", "--data", data, "guild", "delete", "Den"
    done = hearth_in_terminal(*args, typed="n")
    assert done.returncode == 1
    assert "Delete Den with all its channels and messages? [y/N]" in done.stderr
    assert len(admin(data, "guild", "list")["guilds"]) == 1
    assert hearth_in_terminal(*args, "--yes", typed="n").returncode == 0
    assert admin(data, "guild", "list") == {"guilds": []}
    assert admin(data, "user", "delete", "cat") == {}


async def test_members_get_events_about_changes_by_the_operator(guild_env: GuildEnv) -> None:
    """Changes by the operator send the same events as changes by members."""
    server, guild = guild_env.server, guild_env.guild
    created = await guild_env.ann.post(
        f"/guilds/{guild}/roles", {"name": "mods", "permissions": "0"}
    )
    bob = await guild_env.bob.connect()
    server.admin_call(
        "grant_role", {"guild": str(guild), "user": guild_env.bob.name, "role": "mods"}
    )
    assert (await bob.event("GUILD_MEMBER_UPDATE"))["roles"] == [created.body["id"]]
    server.admin_call(
        "revoke_role", {"guild": str(guild), "user": guild_env.bob.name, "role": "mods"}
    )
    assert (await bob.event("GUILD_MEMBER_UPDATE"))["roles"] == []
    message = await guild_env.say(guild_env.ann, "hello")
    named = {"channel": str(guild_env.channel), "message": message["id"]}
    value = server.admin_call("show_message", named)
    assert (value["private"], value["message"]["content"]) == (False, "hello")
    image = {"name": "kiln", "image": data_uri(still())}
    emoji = (await guild_env.ann.post(f"/guilds/{guild}/emojis", image)).body
    assert (await bob.event("GUILD_EMOJIS_UPDATE"))["emojis"]
    assert (
        shown(server.data, "emoji", "list", guild)
        == f"{emoji['id']} kiln by {guild_env.ann.name}\n"
    )
    assert admin(server.data, "emoji", "delete", guild, "kiln") == {"id": emoji["id"]}
    assert (await bob.event("GUILD_EMOJIS_UPDATE"))["emojis"] == []
    assert expect_error(server.data, "emoji", "delete", guild, "kiln").startswith(
        "There is no such emoji"
    )
    assert admin(server.data, "emoji", "list", guild) == {"emojis": []}
    form = aiohttp.FormData({"name": "kiln", "tags": "hot"}, default_to_multipart=True)
    form.add_field("file", still(), filename="a.png", content_type="image/png")
    sticker = (await guild_env.ann.call("POST", f"/guilds/{guild}/stickers", data=form)).body
    assert "kiln" in shown(server.data, "sticker", "list", guild)
    assert (await bob.event("GUILD_STICKERS_UPDATE"))["stickers"]
    assert admin(server.data, "sticker", "delete", guild, "kiln") == {"id": sticker["id"]}
    assert (await bob.event("GUILD_STICKERS_UPDATE"))["stickers"] == []
    assert "no such sticker" in expect_error(server.data, "sticker", "delete", guild, sticker["id"])
    assert admin(server.data, "sticker", "list", guild) == {"stickers": []}
    form = aiohttp.FormData(default_to_multipart=True)
    form.add_field("files[0]", b"plan", filename="plan.txt")
    sent = (
        await guild_env.ann.call("POST", f"/channels/{guild_env.channel}/messages", data=form)
    ).body
    lines = shown(server.data, "messages", guild_env.channel).splitlines()
    assert [(line.split()[0], line.split(": ")[-1]) for line in lines] == [
        (message["id"], "hello"),
        (sent["id"], "plan.txt"),
    ]
    usage = server.admin_call("measure_guild", {"guild": str(guild)})
    assert usage["messages"] == 2
    assert usage["message_bytes"] > len("hello")
    server.admin_call("delete_message_as_operator", named)
    assert (await bob.event("MESSAGE_DELETE"))["id"] == message["id"]
    log = (await guild_env.ann.get(f"/guilds/{guild}/audit-logs")).body["audit_log_entries"]
    nobodys = [entry["action_type"] for entry in log if entry["user_id"] is None]
    assert nobodys[:4] == [72, 92, 62, 25]
    server.admin_call("end_sessions", {"user": guild_env.bob.name})
    assert await bob.closed() == 4004
    assert (await guild_env.bob.get("/users/@me")).status == 401


async def test_access_to_private_messages_is_logged(guild_env: GuildEnv) -> None:
    """The operator log has both entries. There is no audit log, because a DM has none."""
    server = guild_env.server
    created = await guild_env.ann.post(
        "/users/@me/channels", {"recipient_id": str(guild_env.bob.id)}
    )
    dm = created.body["id"]
    sent = (await guild_env.ann.post(f"/channels/{dm}/messages", {"content": "in private"})).body
    named = {"channel": dm, "message": sent["id"]}
    value = server.admin_call("show_message", named)
    assert (value["private"], value["message"]["content"]) == (True, "in private")
    code, reported = run(server.data, "message", "show", dm, sent["id"])
    assert (code, "private" in reported.splitlines()[0]) == (0, True)
    assert run(server.data, "message", "delete", dm, sent["id"])[0] == 0
    assert (await guild_env.ann.get(f"/channels/{dm}/messages")).body == []
    assert "no such message" in run(server.data, "message", "show", dm, sent["id"])[1]
    assert "no such channel" in run(server.data, "message", "delete", 5, 6)[1]
    entries = server.admin_call("read_operator_log", {"limit": 4})["entries"]
    assert [(entry["action"], entry["target"]) for entry in entries] == [
        ("read_private_messages", dm),
        ("delete_message", dm),
        ("read_private_messages", dm),
        ("read_private_messages", dm),
    ]


async def test_the_operator_lists_denies_and_accepts_an_appeal(guild_env: GuildEnv) -> None:
    data, guild = guild_env.server.data, f"/guilds/{guild_env.guild}"
    await guild_env.ann.call("PUT", f"{guild}/bans/{guild_env.bob.id}", json={})
    id = (await guild_env.bob.post(f"{guild}/appeals", {"text": "So\n\x1b[2Jsorry"})).body["id"]
    listed = shown(data, "appeal", "list", "--guild", guild_env.guild)
    assert f"open: {guild_env.bob.name} in Den\n" in listed
    assert "\x1b" not in listed
    assert admin(data, "appeal", "deny", id, "--answer", "Not yet")["state"] == "denied"
    assert "answer: Not yet" in shown(data, "appeal", "list", "--decided")
    assert shown(data, "appeal", "accept", id) == f"{guild_env.bob.name} can join Den again.\n"
    assert expect_error(data, "appeal", "deny", id) == "This was already decided"
