"""Exports of a community: who gets one, and what another server makes of it."""

import asyncio
import json
import os
import shutil
import zipfile
from collections.abc import AsyncIterator
from functools import partial
from itertools import product
from pathlib import Path
from typing import Any

import pytest

from hearth.actions.imports.guild_exports import EXPORT_COOLDOWN_S, LINK_TTL_S, resume_guild_exports
from hearth.actions.messages.consumers import unread
from hearth.actions.messages.files.attachments import receive_upload
from hearth.actions.operator.exports import prune_exports, resume_exports
from hearth.actions.operator.provisioning import UserSelector
from hearth.core import errors
from hearth.core.guilds.members import Member
from hearth.core.imports.models import SourceSpec
from hearth.core.imports.ports import ImportSource
from hearth.core.imports.progress import MESSAGE_BYTES, TEXT_OVERHEAD_FACTOR
from hearth.core.messages.files.attachments import Upload
from hearth.core.messages.models import MessageType
from hearth.core.operations import ANONYMOUS, OPERATIONS, OPERATOR
from hearth.core.operator.exports import EXPORT_TTL_MS, QUEUED, GuildExport
from hearth.core.permissions import P
from hearth.net.admin_server import AdminCallRunner
from hearth.runtime.dispatch import dispatch_operation
from hearth.runtime.maintenance import check_stores
from hearth.store.imports.archive import ImportArchive
from hearth.store.imports.hearth_export import HearthExportSource
from tests.support.actions.accounts import PASSWORD, call_with_token, expect_error, register
from tests.support.actions.app import ANN, BOB, CAT, GUILD, TEXT, AppHarness
from tests.support.actions.console import run_admin
from tests.support.actions.exports import GOLDEN
from tests.support.actions.fake_source import FakeSource
from tests.support.actions.import_runs import ImportEnv, losses, single_process
from tests.support.actions.pages import Page
from tests.support.harness import poll_until
from tests.support.samples.audio_video import opus
from tests.support.samples.components import link, row
from tests.support.samples.images import animation, data_uri, still

NOBODY = 0


async def upload(app: AppHarness, name: str, data: bytes, part: str = "files[0]") -> list[Upload]:
    async def chunks() -> AsyncIterator[bytes]:
        yield data

    return [await receive_upload(app.leader, None, part, name, None, chunks())]


async def lively(app: AppHarness) -> int:
    """Create a community of ann with something of everything, and return its ID."""

    async def run(name: str, body: Any = None, who: int = ANN, **more: Any) -> Any:
        app.clock.seconds += 5
        return await app.call(name, who, body, **more)

    async def make(name: str, body: Any, who: int = ANN, **more: Any) -> int:
        return int((await run(name, body, who, **more))["id"])

    await run("update_my_user", {"avatar": data_uri(still()), "global_name": "Bob B"}, BOB)
    guild = await make("create_my_guild", {"name": "Kiln", "icon": data_uri(still(width=20))})
    at = {"guild_id": guild}
    await app.leader.write([Member(guild_id=guild, user_id=BOB, joined_at_ms=5)])
    await run("ban_user_from_guild", {}, user_id=CAT, reason="Spam", **at)
    del app.leader_of(guild).aggregates[guild]
    colors = {"primary_color": 1, "secondary_color": 2}
    role = {"name": "potters", "colors": colors, "hoist": True, "icon": data_uri(still(width=8))}
    potters = await make("create_guild_role", role, **at)
    rules = [
        {"id": guild, "deny": str(P.VIEW_CHANNEL)},
        {"id": potters, "allow": str(P.VIEW_CHANNEL)},
    ]
    staff = {"name": "staff", "topic": "Quiet", "permission_overwrites": rules, "nsfw": True}
    staff_id = await make("create_guild_channel", staff, **at)
    talk = await make("create_guild_channel", {"name": "talk", "rate_limit_per_user": 1}, **at)
    await run("create_guild_channel", {"name": "Stage", "type": 13}, **at)
    encrypted = {"name": "Vault", "type": 2, "voice_encryption": "required"}
    await run("create_guild_channel", encrypted, **at)
    tags = {"available_tags": [{"name": "glaze", "emoji_name": "🔥"}], "default_sort_order": 1}
    forum = await run("create_guild_channel", {"name": "help", "type": 15, **tags}, **at)
    emoji = await make("create_guild_emoji", {"name": "spin", "image": data_uri(animation())}, **at)
    image = await upload(app, "s.png", still(width=30), "file")
    sticker = await make("create_guild_sticker", {"name": "pot", "tags": "x"}, uploads=image, **at)
    rule = {"name": "No", "event_type": 1, "trigger_type": 3, "actions": [{"type": 1}]}
    await run("create_auto_moderation_rule", rule, **at)

    in_channel = {"channel_id": talk}
    first = await make("create_message", {"content": f"Hi <@{BOB}> <@&{potters}> ä"}, **in_channel)
    await run("update_message", {"content": f"Hello <@{BOB}>"}, message_id=first, **in_channel)
    await run("create_pin", message_id=first, **in_channel)
    for who, name in ((ANN, "👍"), (BOB, "👍"), (BOB, f"spin:{emoji}")):
        await run(
            "add_my_message_reaction", None, who, message_id=first, emoji_name=name, **in_channel
        )
    reply = {"content": "Yes", "message_reference": {"message_id": first}, "sticker_ids": [sticker]}
    await run("create_message", reply, BOB, **in_channel)
    mira = await make("create_character", {"name": "Mira", "avatar": data_uri(still(width=12))})
    await run("create_message", {"content": "Well met", "character_id": mira}, **in_channel)
    for dice in "4d6kh3 - 1 Strength", "d20 dis":
        await run("create_message", {"content": dice, "roll": True}, **in_channel)
    embed = {"title": "Chart", "color": 5, "image": {"url": "attachment://c.png"}}
    files = await upload(app, "c.png", still(height=9))
    files += await upload(app, "Notizen für dich.txt", b"notes", "files[1]")
    files += await upload(app, "empty", b"", "files[2]")
    chart = await make("create_message", {"embeds": [embed]}, uploads=files, **in_channel)
    forward = {"message_reference": {"type": 1, "message_id": chart, "channel_id": talk}}
    await run("create_message", forward, channel_id=staff_id)
    voice = {"flags": 1 << 13, "attachments": [{"id": 0, "duration_secs": 2, "waveform": "AAEC"}]}
    await run("create_message", voice, uploads=await upload(app, "v.ogg", opus()), **in_channel)
    answers = [{"poll_media": {"text": text}} for text in ("Tea", "Coffee")]
    for question, chosen in product(("Open?", "Over?"), ([2], [1, 2])):
        form = {"question": {"text": question}, "answers": answers, "duration": 768}
        request = {"poll": form | {"allow_multiselect": len(chosen) > 1}}
        poll = await make("create_message", request, **in_channel)
        await run("create_poll_vote", {"answer_ids": chosen}, BOB, message_id=poll, **in_channel)
        if question == "Over?":
            await run("poll_expire", message_id=poll, **in_channel)
    hook = await run(
        "create_webhook", {"name": "CI", "avatar": data_uri(still(width=5))}, **in_channel
    )
    app.principals[NOBODY] = ANONYMOUS
    reported = {"content": "Built", "username": "Robot", "components": [row(link())]}
    by = {"webhook_id": int(hook["id"]), "webhook_token": hook["token"]}
    await run(
        "execute_webhook", reported, NOBODY, query={"wait": "1", "with_components": "1"}, **by
    )

    await run("create_thread_from_message", {"name": "Side"}, BOB, message_id=first, **in_channel)
    secret = await make("create_thread", {"name": "Secret", "type": 12}, **in_channel)
    await run("create_message", {"content": "Psst"}, channel_id=secret)
    tag = forum["available_tags"][0]["id"]
    post = {"name": "Cracks", "message": {"content": "Why?"}, "applied_tags": [tag]}
    post_id = await make("create_thread", post, BOB, channel_id=int(forum["id"]))
    await run("create_message", {"content": "Too hot"}, channel_id=post_id)
    await run("update_channel", {"archived": True, "locked": True}, channel_id=post_id)
    return guild


_PERSONAL = {"owner_id", "author_id", "me", "me_voted", "member", "members", "member_count", "user"}
_OF_SERVER = {"features", "proxy_url", "last_pin_timestamp"}


def comparable(value: Any) -> Any:
    """Return a reply without what depends on the server or the reader. Users go by name."""
    if isinstance(value, list):
        return [comparable(item) for item in value]
    if not isinstance(value, dict):
        return value
    if "username" in value:
        return [value["username"], value.get("global_name"), value["avatar"]]
    shown = {k: comparable(v) for k, v in value.items() if k not in _PERSONAL | _OF_SERVER}
    for item in value.get("mentions", ()):
        shown["content"] = shown["content"].replace(item["id"], item["username"])
    if "character" in shown:
        del shown["character"]["id"]  # A copy gets its own.
    if shown.get("url"):
        shown["url"] = shown["url"].partition("?")[0]
    return shown


async def seen(app: AppHarness, guild: int, owner: int) -> dict[str, Any]:
    """Return a whole community as its owner gets it from the API."""

    async def get(name: str, **at: Any) -> Any:
        app.clock.seconds += 5
        return await app.call(name, owner, **at)

    while await app.run_job(unread.step):  # This consumer counts the messages of threads.
        pass
    channels = await get("list_guild_channels", guild_id=guild)
    channels += (await get("get_active_guild_threads", guild_id=guild))["threads"]
    for forum in [channel for channel in channels if channel["type"] == 15]:
        channels += (await get("list_public_archived_threads", channel_id=int(forum["id"])))[
            "threads"
        ]
    found = {
        "guild": await get("get_guild", guild_id=guild),
        "bans": [[b["user"], b["reason"]] for b in await get("list_guild_bans", guild_id=guild)],
        "channels": sorted(channels, key=lambda item: item["id"]),
    }
    for channel in channels:
        if channel["type"] not in (4, 15):
            found[channel["id"]] = await get("list_messages", channel_id=int(channel["id"]))
    return comparable(found)


@pytest.fixture
async def move() -> AsyncIterator[ImportEnv]:
    """Return the operator of a second server, whose users have the same IDs as the first's."""
    app = await AppHarness.build(1)
    app.clock.seconds += 3600

    async def opened(wish: SourceSpec) -> ImportSource:
        return HearthExportSource(ImportArchive(Path(wish.path)))

    app.leader.imports.open_source = opened
    who = await app.entry.tokens.authenticate(await register(app, "dan"))
    assert who is not None
    yield ImportEnv(app, FakeSource(), who.user_id)
    await app.close()


async def imported(move: ImportEnv, path: Path) -> tuple[Any, dict[str, Any]]:
    run = await move.whole(kind="hearth", path=str(path))
    assert (run["state"], run["problem"]) == ("done", None)
    await move.consume()
    assert await check_stores(move.runtime) == []
    return run, await seen(move.app, int(run["guild_id"]), move.owner)


@single_process
async def test_another_server_shows_the_same(
    app: AppHarness, move: ImportEnv, tmp_path: Path
) -> None:
    app.leader.settings.data = tmp_path
    guild = await lively(app)
    dm = await app.call("create_dm", ANN, {"recipient_id": BOB})
    await app.call("create_message", ANN, {"content": "Between us"}, channel_id=int(dm["id"]))
    await app.call("create_message", ANN, {"content": "Elsewhere"}, channel_id=TEXT)
    before = await seen(app, guild, ANN)
    path = Path((await run_admin(app, "export_guild", guild="Kiln"))["path"])
    with zipfile.ZipFile(path) as archive:
        everything = b"".join(archive.read(name) for name in archive.namelist())
        assert json.loads(archive.read("guild.json"))["id"] == str(guild)
        sizes = [(item.filename, item.file_size) for item in archive.filelist]
    assert [text in everything for text in (b"Psst", b"Between us", b"Elsewhere")] == [1, 0, 0]
    run, after = await imported(move, path)
    assert after == before
    for kind in ("channels", "files", "file_bytes"):
        assert run["check"]["counts"][kind] == run["done"][kind] > 0, kind
    assert set(losses(run)) == {"export_settings", "export_omissions"}
    counts, text = run["check"]["counts"], sum(n for f, n in sizes if f.startswith("messages/"))
    stored = sum(n for f, n in sizes if f.startswith("files/"))
    for_messages = counts["messages"] * MESSAGE_BYTES + text * TEXT_OVERHEAD_FACTOR
    assert run["check"]["needed_bytes"] - for_messages == stored != counts["file_bytes"]
    if os.environ.get("HEARTH_RECORD") and not GOLDEN.exists():
        shutil.copy(path, GOLDEN)
        GOLDEN.with_suffix(".json").write_text(json.dumps(after, ensure_ascii=False) + "\n")


@single_process
async def test_a_page_keeps_its_roles_and_versions(
    app: AppHarness, move: ImportEnv, tmp_path: Path
) -> None:
    app.leader.settings.data = tmp_path
    guild = await app.call("create_my_guild", ANN, {"name": "Kiln"})
    channel_id = int(guild["system_channel_id"])
    invite = await app.call("create_channel_invite", ANN, {}, channel_id=channel_id)
    await app.call("accept_invite", BOB, code=invite["code"])
    page = await Page.create(app, "FAQ", ANN, [int(guild["id"])], channel_id)
    await page.edit(ANN, "FAQ 2")
    await page.edit(BOB, "FAQ\n" + "x" * 3000)
    before = await app.call("list_page_versions", ANN, **page.at)
    await imported(move, Path((await run_admin(app, "export_guild", guild="Kiln"))["path"]))
    after = await move.app.call("list_page_versions", move.owner, **page.at)
    assert [(v["id"], v["content"]) for v in after] == [(v["id"], v["content"]) for v in before]
    message = await move.app.call("get_message", move.owner, **page.at)
    assert (message["page"]["role_ids"], message["attachments"]) == ([guild["id"]], [])
    assert message["page"]["editor_id"] == after[0]["author_id"] != message["author"]["id"]
    (listed,) = await move.app.call("list_pages", move.owner, guild_id=int(guild["id"]))
    assert listed["title"] == "FAQ"


@single_process
async def test_requests_to_the_moderators_go_on_after_an_import(
    app: AppHarness, move: ImportEnv, tmp_path: Path
) -> None:
    app.leader.settings.data = tmp_path
    guild = await app.call("create_my_guild", ANN, {"name": "Kiln"})
    at, channel_id = {"guild_id": int(guild["id"])}, int(guild["system_channel_id"])
    role = await app.call("create_guild_role", ANN, {"permissions": 1 << 34}, **at)
    await app.call("add_guild_member_role", ANN, user_id=ANN, role_id=int(role["id"]), **at)
    settings = {"channel_id": str(channel_id), "role_id": role["id"]}
    await app.call("put_contact_settings", ANN, settings, **at)
    request = {"name": "Help", "content": "Please"}
    thread = await app.call("contact_moderators", ANN, request, channel_id=channel_id)
    await imported(move, Path((await run_admin(app, "export_guild", guild="Kiln"))["path"]))

    call = partial(move.app.call, who=move.owner)
    assert (await call("get_contact_settings", **at)).items() >= settings.items()
    assert (await call("get_channel", channel_id=int(thread["id"])))["contact"]


@single_process
async def test_role_menus_wait_for_a_manager_after_an_import(
    app: AppHarness, move: ImportEnv, tmp_path: Path
) -> None:
    app.leader.settings.data = tmp_path
    guild = await app.call("create_my_guild", ANN, {"name": "Kiln"})
    at, channel_id = {"guild_id": int(guild["id"])}, int(guild["system_channel_id"])
    role_id = (await app.call("create_guild_role", ANN, {"permissions": 0}, **at))["id"]
    await app.call("put_auto_role", ANN, {"role_id": role_id}, **at)
    for style in "buttons", "reactions":
        message = await app.call("create_message", ANN, {"content": style}, channel_id=channel_id)
        body = {"style": style, "options": [{"role_id": role_id, "emoji": {"name": "👍"}}]}
        place = {"channel_id": channel_id, "message_id": int(message["id"])}
        await app.call("put_role_menu", ANN, body | {"single_select": True}, **place)
    before = await app.call("list_role_menus", ANN, **at)
    path = Path((await run_admin(app, "export_guild", guild="Kiln"))["path"])
    run, _ = await imported(move, path)
    assert losses(run)["automations_paused"] == 3

    call = partial(move.app.call, who=move.owner)
    paused = {"role_id": role_id, "author_id": None, "problem": "author_left"}
    assert await call("get_auto_role", **at) == paused
    for old, new in zip(before, await call("list_role_menus", **at), strict=True):
        assert (new["problem"], new["options"][0]["problem"]) == ("controls_missing", "author_left")
        place = {"channel_id": channel_id, "message_id": int(new["message_id"])}
        assert await call("put_role_menu", body=new, **place) == old | {
            "author_id": str(move.owner)
        }


@single_process
async def test_an_import_brings_every_message_that_it_counted(
    app: AppHarness, move: ImportEnv, tmp_path: Path
) -> None:
    app.leader.settings.data = tmp_path
    guild = await app.call("create_my_guild", ANN, {"name": "Kiln"})
    guild_id, channel_id = int(guild["id"]), int(guild["system_channel_id"])
    invite = await app.call("create_channel_invite", ANN, {}, channel_id=channel_id)
    await app.call("accept_invite", BOB, code=invite["code"])
    alert = {"type": 2, "metadata": {"channel_id": channel_id}}
    rule = {"name": "No", "event_type": 1, "trigger_type": 1, "enabled": True, "actions": [alert]}
    rule["trigger_metadata"] = {"keyword_filter": ["mud"]}
    await app.call("create_auto_moderation_rule", ANN, rule, guild_id=guild_id)
    await app.call("create_message", BOB, {"content": "Such mud"}, channel_id=channel_id)
    before = await app.call("list_messages", ANN, channel_id=channel_id)
    assert MessageType.AUTO_MODERATION_ACTION in [message["type"] for message in before]

    run, _ = await imported(
        move, Path((await run_admin(app, "export_guild", guild="Kiln"))["path"])
    )
    assert run["check"]["counts"]["messages"] == run["done"]["messages"] == len(before)
    after = await move.app.call("list_messages", move.owner, channel_id=channel_id)
    for old, new in zip(before, after, strict=True):
        assert (new["type"], new["embeds"]) == (old["type"], old["embeds"])


def known(now: Any, then: Any) -> Any:
    """Return a reply without the fields that were added since `then`."""
    if isinstance(now, dict) and isinstance(then, dict):
        return {key: known(now[key], then[key]) for key in then if key in now}
    if isinstance(now, list) and isinstance(then, list) and len(now) == len(then):
        return [known(*pair) for pair in zip(now, then, strict=True)]
    return now


@pytest.mark.low_thresholds
async def test_an_export_of_version_1_opens(move: ImportEnv) -> None:
    then = json.loads(GOLDEN.with_suffix(".json").read_text())
    assert known((await imported(move, GOLDEN))[1], then) == then


async def test_a_damaged_export_is_read_as_far_as_it_is_whole(
    move: ImportEnv, tmp_path: Path
) -> None:
    shutil.unpack_archive(GOLDEN, tmp_path)
    by_size = sorted((tmp_path / "messages").iterdir(), key=lambda item: item.stat().st_size)
    lines = by_size[-1].read_bytes().splitlines()
    kept = [b"\xef\xbb\xbf" + lines[0], b"\xff[", lines[1], lines[0], b"", lines[2], lines[3][:50]]
    by_size[-1].write_bytes(b"\r\n".join(kept).replace(b'"url":"files/', b'"url":"../../'))
    by_size[0].unlink()
    manifest = (tmp_path / "manifest.json").read_text()
    (tmp_path / "manifest.json").write_text(manifest.replace('"version": 1', '"version": 2'))
    too_new = await move.check(kind="hearth", path=str(tmp_path))
    assert too_new["problem"]["reason"] == "export_too_new"
    (tmp_path / "manifest.json").write_text(manifest)
    run, after = await imported(move, tmp_path)
    assert len(after[by_size[-1].stem]) == 3
    lost = losses(run)
    assert (lost["export_line_unreadable"], lost["export_out_of_order"]) == (2, 1)
    assert "export_part_missing" in lost


async def finished(app: AppHarness, token: str) -> Any:
    async def is_written() -> bool:
        return all(item.status != QUEUED for item in await app.leader.metadata.guild_exports())

    await poll_until(is_written)
    return await call_with_token(app, token, "get_guild_export", guild_id=GUILD)


def sizes(data: Path) -> list[int]:
    return [path.stat().st_size for path in data.glob("exports/*")]


async def test_only_the_owner_exports_and_downloads(app: AppHarness, tmp_path: Path) -> None:
    app.leader.settings.data = app.entry.settings.data = tmp_path
    token, at, proof = await register(app, "dan"), {"guild_id": GUILD}, {"password": PASSWORD}
    await app.call("create_message", BOB, {"content": "Hello"}, channel_id=TEXT)
    await dispatch_operation(
        app.entry, OPERATIONS["join_guild"], OPERATOR, at, UserSelector(user="dan")
    )
    await expect_error(app, errors.MISSING_PERMISSIONS, token, "create_guild_export", proof, **at)
    await run_admin(app, "transfer_guild", guild="Den", user="dan")
    await expect_error(
        app, errors.INVALID_FORM, token, "create_guild_export", {"password": "x"}, **at
    )
    assert await call_with_token(app, token, "get_guild_export", **at) is None
    await call_with_token(app, token, "create_guild_export", proof, **at)
    shown = await finished(app, token)
    assert (shown["status"], shown["progress"], shown["messages"] > 0) == ("completed", 1, True)
    await expect_error(app, errors.RATE_LIMITED, token, "create_guild_export", proof, **at)
    (entry,) = await app.leader.metadata.audit_entries(GUILD, 1)
    assert b'"export"' in (entry.changes or b"")

    def ticket() -> dict[str, str]:
        return {"ticket": shown["download_url"].rpartition("/")[2]}

    file = await call_with_token(app, None, "download_guild_export", **ticket())
    assert (file["export_id"], sizes(tmp_path)) == (int(shown["id"]), [shown["size_bytes"]])
    app.clock.seconds += LINK_TTL_S
    await expect_error(app, errors.ROUTE_NOT_FOUND, None, "download_guild_export", None, **ticket())
    app.clock.seconds += EXPORT_COOLDOWN_S
    await call_with_token(app, token, "create_guild_export", proof, **at)
    shown = await finished(app, token)
    assert sizes(tmp_path) == [shown["size_bytes"]]
    await run_admin(app, "transfer_guild", guild="Den", user="ann")
    await expect_error(app, errors.ROUTE_NOT_FOUND, None, "download_guild_export", None, **ticket())


@single_process
@pytest.mark.low_thresholds
async def test_an_export_survives_a_restart_and_expires(app: AppHarness, tmp_path: Path) -> None:
    runtime = app.leader
    runtime.settings.data = tmp_path
    await runtime.write(
        [GuildExport(guild_id=GUILD, id=runtime.make_id(), created_at_ms=runtime.wall_ms())]
    )
    for _ in range(2):
        await resume_exports(runtime)
        await resume_guild_exports(runtime)
        assert (await app.call("get_guild_export", ANN, guild_id=GUILD))["status"] == "completed"
        assert len(sizes(tmp_path)) == 1
    app.clock.seconds += EXPORT_TTL_MS / 1000
    await prune_exports(runtime)
    assert await app.call("get_guild_export", ANN, guild_id=GUILD) is None
    assert not sizes(tmp_path)


@single_process
async def test_a_stop_ends_an_operators_export_with_advice(app: AppHarness, tmp_path: Path) -> None:
    app.leader.settings.data, calls = tmp_path, AdminCallRunner(app.leader)
    request = json.dumps({"operation": "export_guild", "body": {"guild": str(GUILD)}}).encode()
    async with app.leader.exports.turn(guild_id=GUILD):
        reply, _ = await asyncio.gather(calls(request, 0), calls.close(grace_s=0.05))
    assert "Run the command again" in json.loads(reply)["error"]["message"]
