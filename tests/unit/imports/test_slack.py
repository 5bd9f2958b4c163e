"""The source for Slack's export."""

from collections.abc import AsyncIterator
from itertools import count
from pathlib import Path
from typing import Any

import pytest
from aiohttp import web
from aiohttp.test_utils import RawTestServer

from hearth.core.ids import created_ms
from hearth.core.imports.ports import FileUnavailableError, ImportSourceError
from hearth.core.imports.rich_content import find_image_urls
from hearth.core.imports.slack_ids import channel_slot, id_from_creation_time, id_from_name
from hearth.core.permissions import P
from hearth.net.outbound.slack_files import SlackFileHost
from hearth.store.imports.archive import ImportArchive
from hearth.store.imports.slack import history
from hearth.store.imports.slack.source import SlackSource
from tests.support.import_sources import SourceContents, read_all
from tests.support.samples.slack_export import (
    GENERAL,
    START_S,
    channel,
    slack_message,
    ts,
    write_export,
)

DAY, NEXT_DAY = "general/2021-03-04", "general/2021-03-05"
HOST = "https://files.slack.com"


async def read(folder: Path, host: SlackFileHost | None = None) -> SourceContents:
    return await read_all(SlackSource(ImportArchive(folder), host))


async def test_markup_becomes_markdown(tmp_path: Path) -> None:
    bob, general = id_from_name("UBOB"), id_from_creation_time("CGENERAL", START_S)
    texts = {
        "*bold* _slant_ ~gone~ 2*3*4": "**bold** _slant_ ~~gone~~ 2\\*3\\*4",
        "*hi <@UBOB>* in <#CGENERAL|old> <!here>": f"**hi <@{bob}>** in <#{general}> @here",
        "<@UNONE> <#CNONE|gone> <!subteam^S1|@team>": "@unknown #gone @team",
        "<https://example.org/?a=1&amp;b__c>": "https://example.org/?a=1&b__c",
        "<https://example.org|a page>": "[a page](<https://example.org>)",
        "<tel:123|call> `<http://a.example|a.example>`": "call `a.example`",
        "&gt;quoted\n1 &lt; 2 &amp;amp; &lt;@12345&gt;": "> quoted\n1 < 2 &amp; <\u200b@12345>",
        "```sh *x* :tada:\n&lt;b&gt;```": "```\nsh *x* :tada:\n<b>\n```",
        ":tada::+1::skin-tone-3: :flag-de: :rocket: :own: 10:100:5": "🎉👍🏼 🇩🇪 🚀 :own: 10:100:5",
        "# no heading || __init__ [a](b)": "\\# no heading \\|\\| \\_\\_init\\_\\_ [a\\](b)",
    }
    found = await read(
        write_export(tmp_path, {DAY: [slack_message(*item) for item in enumerate(texts)]})
    )
    assert found.texts("general") == [*texts.values()]
    assert [mention.global_name for mention in found.of("general")[1].mentions] == ["Bob"]


async def test_private_things_stay_private(tmp_path: Path) -> None:
    channels = [GENERAL, channel("C2", "d1"), channel("C3", "Old", is_archived=True)]
    groups = [channel("G1", "staff", members=["UANN"]), channel("G2", "mpdm-ann--bob-1")]
    folders = "staff", "D1", "mpdm-ann--bob-1", "unlisted", "old"
    days = {f"{name}/2021-03-04": [slack_message(1, name)] for name in folders}
    folder = tmp_path / "Old Home Slack export Mar 4 2021"
    write_export(folder, days, channels, groups=groups, dms=[{"id": "D1"}])
    found = await read(tmp_path)
    guild = found.survey.guild
    assert guild.name == "Old Home"
    assert [m.content for message in found.messages.values() for m in message] == ["staff", "old"]
    rules = [(e.id, e.allow, e.deny) for e in found.channel("staff").permission_overwrites]
    assert rules == [(guild.id, 0, P.VIEW_CHANNEL), (id_from_name("UANN"), P.VIEW_CHANNEL, 0)]
    assert found.channel("general").permission_overwrites == []
    assert found.channel("Old").permission_overwrites[0].deny & P.SEND_MESSAGES
    assert found.losses == {"direct_messages_left_out": 2, "slack_folder_unknown": 1}
    assert [member.user.username for member in found.members] == ["ann", "bob"]


@pytest.mark.parametrize("kept_bytes", [0, history.MAX_CACHED_FILE_BYTES])
async def test_replies_of_any_day_form_a_thread(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, kept_bytes: int
) -> None:
    monkeypatch.setattr(history, "MAX_CACHED_FILE_BYTES", kept_bytes)
    days = {
        DAY: [
            slack_message(6, "one", thread_ts=ts(5)),
            slack_message(5, "*Plan* for <@UBOB>", thread_ts=ts(5)),
        ],
        NEXT_DAY: [
            slack_message(90_000, "two", thread_ts=ts(5), subtype="thread_broadcast"),
            slack_message(90_001, "orphan", thread_ts=ts(1)),
            slack_message(90_002, "later"),
        ],
    }
    found = await read(write_export(tmp_path, days))
    parent, _ = found.of("general")
    thread = found.channel("Plan for @Bob")
    assert (thread.id, thread.owner_id) == (parent.id, parent.author.id)
    assert [(e.type, e.content) for e in found.of(thread.name)] == [
        (21, ""),
        (0, "one"),
        (0, "two"),
    ]
    assert found.texts("orphan") == ["orphan"]


async def test_ids_are_stable_and_never_collide(tmp_path: Path) -> None:
    twin = next(f"C{n}" for n in count() if channel_slot(f"C{n}") == channel_slot("CGENERAL"))
    old = [slack_message(0, text, ts=f"1400000000.00000{text}") for text in "12"]
    both = [
        *old,
        slack_message(1, "same time", thread_ts=ts(1)),
        slack_message(2, "reply", thread_ts=ts(1)),
    ]
    days, channels = {DAY: both, "twin/2021-03-04": both}, [GENERAL, channel(twin, "twin")]
    first = await read(write_export(tmp_path / "a", days, channels))
    ids = [m.id for message in first.messages.values() for m in message]
    assert (len(set(ids)), len(first.threads), first.losses) == (10, 2, {"slack_before_2015": 4})
    assert first.texts("twin") == ["1", "2", "same time"]
    assert created_ms(first.of("twin")[2].id) == (START_S + 1) * 1000
    days["new/2021-03-05"] = [slack_message(90_000, "new")]
    second = await read(write_export(tmp_path / "b", days, [channel("C9", "new"), *channels[::-1]]))
    assert second.survey.guild.id == first.survey.guild.id
    assert {id: second.messages[id] for id in first.messages} == first.messages


async def test_reactions_pins_edits_apps_and_notices(tmp_path: Path) -> None:
    reactions = [
        {"name": "+1", "users": ["UBOB"], "count": 1},
        {"name": "thumbsup", "users": ["UCAT"], "count": 1},
        {"name": "own", "users": ["UBOB"], "count": 1},
    ]
    app = {"user": None, "subtype": "bot_message", "bot_id": "B1", "username": "Builds"}
    blocks = [{"type": "section", "text": {"type": "mrkdwn", "text": "*passed*"}}, 5]
    shown = {"title": "T", "color": "good", "image_url": f"{HOST}/a.png?t=xoxe-1-2"}
    messages = [
        slack_message(1, "a", reactions=reactions, edited={"ts": ts(60)}),
        slack_message(2, "stand-in", blocks=blocks, attachments=[shown]) | app,
        slack_message(3, "guest", "UOTHER", user_profile={"name": "gus"}, pinned_to=["CGENERAL"]),
        slack_message(4, "<@UBOB> has joined", subtype="channel_join"),
        slack_message(5, "taken back", subtype="message_deleted"),
        slack_message(6, "", subtype="huddle_thread"),
        slack_message(7, "no time", ts="soon"),
    ]
    found = await read(
        write_export(tmp_path, {DAY: messages}, [GENERAL | {"pins": [{"id": ts(1)}]}])
    )
    first, built, guest = found.of("general")
    assert [(e.emoji.name, e.count, len(e.users)) for e in first.reactions] == [("👍", 2, 2)]
    assert first.edited_timestamp.startswith("2021-03-04T12:01:00")
    assert [item.pinned for item in (first, built, guest)] == [True, False, True]
    assert (built.author.username, built.content) == ("Builds", "**passed**")
    assert (built.webhook_id, built.embeds[0]["title"]) == (built.author.id, "T")
    assert built.embeds[0]["image"]["url"] == f"{HOST}/a.png?"
    assert guest.author.username == "gus"
    reasons = "custom_emojis", "notices_left_out", "versions_left_out", "messages_empty"
    others = {"json_items_damaged": 1, "message_parts_left_out": 1}
    assert found.losses == others | {f"slack_{reason}": 1 for reason in reasons}


class Host:
    """A fake of Slack's file host. It is busy at the first request."""

    def __init__(self) -> None:
        self.paths: list[str] = []
        self.url = ""

    async def answer(self, request: web.BaseRequest) -> web.StreamResponse:
        self.paths.append(request.path_qs)
        if len(self.paths) == 1 or request.path == "/down":
            return web.Response(status=429, headers={"Retry-After": "0"})
        if request.path in ("/broken", "/login.png"):
            return web.Response(
                status=500 if "broken" in request.path else 200, content_type="text/html"
            )
        if request.path == "/torn" and self.paths.count(request.path_qs) == 1:
            torn = web.StreamResponse(headers={"Content-Length": "3"})
            await torn.prepare(request)
            await torn.write(b"c")
            request.transport.close()
            return torn
        moved = {"/moved": "/cat?t=1", "/expired": f"{self.url}/login"}
        if request.path in moved:
            return web.Response(status=302, headers={"Location": moved[request.path]})
        return web.Response(body=b"cat", status=200 if request.query.get("t") else 403)

    def files(self) -> SlackFileHost:
        return SlackFileHost(self.url, pauses_s=[0])


@pytest.fixture
async def host() -> AsyncIterator[Host]:
    host = Host()
    async with RawTestServer(host.answer) as server:
        host.url = str(server.make_url("")).rstrip("/")
        yield host


async def test_an_app_keeps_its_rich_text_beside_other_blocks(tmp_path: Path) -> None:
    words = {"type": "rich_text_section", "elements": [{"type": "text", "text": "all is well"}]}
    header = {"type": "header", "text": {"type": "plain_text", "text": "Report"}}
    parts = {"news": words, "Report • all is well": {"type": "rich_text_list", "elements": [words]}}
    messages = [
        slack_message(
            n, text, bot_id="B1", blocks=[header, {"type": "rich_text", "elements": [part]}]
        )
        for n, (text, part) in enumerate(parts.items())
    ]
    found = await read(write_export(tmp_path, {DAY: messages}))
    assert found.texts("general") == ["### Report\nall is well", "### Report\n- all is well"]


@pytest.mark.low_thresholds
async def test_a_link_to_an_external_file_has_no_token(tmp_path: Path) -> None:
    file = {"id": "F1", "is_external": True, "url_private": f"{HOST}/doc?t=xoxe-1-a"}
    write_export(tmp_path, {DAY: [slack_message(1, ":simple_smile:", files=[file])]})
    assert (await read(tmp_path)).texts("general") == [f"🙂\n{HOST}/doc?"]


async def test_deleted_and_unlinked_files_keep_their_names(tmp_path: Path) -> None:
    files = [{"mode": "tombstone", "name": "a.pdf"}, {"is_external": True, "title": "Plan"}]
    write_export(tmp_path, {DAY: [slack_message(1, "look", files=files)]})
    assert (await read(tmp_path)).texts("general") == ["look\n[a.pdf]\n[Plan]"]


async def test_direct_mode_downloads_nothing_from_giphy(host: Host) -> None:
    files = SlackFileHost(host.url, skip_giphy=True)
    with pytest.raises(FileUnavailableError):
        await anext(files.read("https://media2.giphy.com/cat?t=1", 3))
    assert host.paths == []


async def test_gifs_come_from_giphy_whose_outage_stops_nothing(tmp_path: Path, host: Host) -> None:
    gif = "https://media2.giphy.com/cat?t=1"
    blocks = [{"type": "image", "image_url": url} for url in (gif, f"{host.url}/other")]
    messages = [
        slack_message(1, "cat", blocks=blocks),
        slack_message(2, "cat", attachments=[{"blocks": blocks}]),
        slack_message(3, "cat", attachments=[{"image_url": gif}]),
    ]
    write_export(tmp_path, {DAY: messages})
    for files, offered in ((host.files(), [gif]), (None, [])):
        found = (await read(tmp_path, files)).of("general")
        assert [[url for _, url in find_image_urls(m.embeds) if url] for m in found] == [
            offered
        ] * 3

    source = SlackSource(ImportArchive(tmp_path), host.files())
    assert [item async for item in source.read_file(gif, 3)] == [b"cat"]
    for url in (gif.replace("cat", "down"), gif):
        with pytest.raises(FileUnavailableError, match="download_failed"):
            await anext(source.read_file(url, 3))
    assert [item async for item in source.read_file(f"{HOST}/cat?t=1", 3)] == [b"cat"]
    await source.close()


async def test_files_come_from_the_export_or_from_slack_only(tmp_path: Path, host: Host) -> None:
    files = [
        {"id": "F1", "name": "saved.png", "url_private": f"{HOST}/gone"},
        {"id": "F2", "name": "cat.png", "size": 3, "url_private": f"{HOST}/cat?t=1"},
        {"id": "F3", "name": "other.png", "url_private": f"{host.url}/other"},
        {"id": "F4", "mode": "hidden_by_limit"},
        {"id": "F5", "is_external": True, "url_private": "https://example.org/doc"},
    ]
    write_export(tmp_path, {DAY: [slack_message(1, "look", files=files)]})
    (tmp_path / "__uploads/F1").mkdir(parents=True)
    (tmp_path / "__uploads/F1/saved.png").write_bytes(b"saved")
    found = await read(tmp_path, host.files())
    [message] = found.of("general")
    urls = ["__uploads/F1/saved.png", f"{HOST}/cat?t=1", None, None]
    assert [attachment.url for attachment in message.attachments] == urls
    assert (message.content, found.survey.file_bytes) == ("look\nhttps://example.org/doc", 8)
    assert found.losses == {"file_not_in_export": 1, "slack_files_hidden": 1}
    assert (await read(tmp_path)).losses["file_not_in_export"] == 2

    source = SlackSource(ImportArchive(tmp_path), host.files())
    assert [item async for item in source.read_file(f"{HOST}/moved", 3)] == [b"cat"]
    assert b"".join([item async for item in source.read_file(f"{HOST}/torn?t=1", 3)]) == b"cat"
    for url, reason in (
        (f"{HOST}/broken", "download_failed"),
        (f"{HOST}/login.png", "slack_file_refused"),
        (f"{HOST}/cat?t=1", "file_too_large"),
        (f"{HOST}/expired", "slack_file_refused"),
        (f"{host.url}/other", "file_not_in_export"),
    ):
        with pytest.raises(FileUnavailableError, match=reason):
            await anext(source.read_file(url, 2))
    with pytest.raises(ImportSourceError, match="slack_unreachable"):
        await anext(source.read_file(f"{HOST}/down", 9))
    await source.close()
    assert {"/other", "/login"}.isdisjoint(host.paths)


async def test_the_check_notices_expired_links(tmp_path: Path, host: Host) -> None:
    files = [{"id": f"F{n}", "url_private": f"{HOST}/expired"} for n in range(5)]
    found = await read(
        write_export(tmp_path, {DAY: [slack_message(1, "", files=files)]}), host.files()
    )
    assert found.losses == {"slack_links_expired": 5}


async def test_threads_of_files_apps_and_huddles_keep_their_starts(tmp_path: Path) -> None:
    link = f"https://a.slack.com/archives/CGENERAL/p{ts(11).replace('.', '')}?thread_ts={ts(1)}"
    messages = [
        slack_message(0, "added <https://a.slack.com/services/B1|builds>", subtype="bot_add"),
        slack_message(1, "", thread_ts=ts(1), files=[{"id": "F1", "name": "plan.pdf"}]),
        slack_message(
            2, "", "", thread_ts=ts(2), bot_id="B1", attachments=[{"title": "Failed"}, 5]
        ),
        slack_message(3, "", thread_ts=ts(3), subtype="huddle_thread"),
        slack_message(4, f"<{link}>"),
        *(slack_message(10 + n, "Agreed", thread_ts=ts(n)) for n in (1, 2, 3)),
    ]
    found = await read(write_export(tmp_path, {DAY: messages}))
    file, app, _, linking = found.of("general")
    assert [found.of(name)[0].type for name in ("plan.pdf", "Failed", "Agreed")] == [21] * 3
    assert (app.author.username, app.parts_left_out) == ("builds", 1)
    assert linking.permalinks == [(link, file.id, found.of("plan.pdf")[1].id)]
    assert sum(found.survey.messages.values()) == 7


async def test_a_forwarded_message_brings_its_files_and_rich_text(tmp_path: Path) -> None:
    url = f"{HOST}/files-pri/T1-F2/plan.txt?t=xoxe-1-2"
    files = [{"id": "F1", "name": "rota.txt"}, {"id": "F2", "name": "plan.txt", "url_private": url}]
    blocks = [{"message": {"blocks": [{"type": "section", "text": {"text": f"See <{url}>"}}]}}]
    share = {"is_share": True, "author_name": "Bob", "files": files, "message_blocks": blocks}
    folder = write_export(tmp_path, {DAY: [slack_message(1, "", attachments=[share])]})
    (folder / "__uploads/F1").mkdir(parents=True)
    (folder / "__uploads/F1/rota.txt").write_text("Monday")

    class Host:
        def can_fetch(self, url: str) -> bool:
            return url.startswith(HOST)

        async def read(self, url: str, max_bytes: int) -> AsyncIterator[bytes]:
            yield b""

        async def close(self) -> None:
            pass

    found = await read_all(SlackSource(ImportArchive(folder), Host()))
    (message,) = found.of("general")
    assert [file.url for file in message.attachments] == ["__uploads/F1/rota.txt", url]
    assert message.embeds[0]["description"].startswith(f"See <{HOST}")
    assert "xoxe" not in str(message.embeds)
    assert found.losses == {}


BUTTON = {"type": "button", "text": {"type": "plain_text", "text": "Approve"}}


@pytest.mark.parametrize(
    "part",
    [
        {"blocks": [{"type": "actions", "elements": [BUTTON]}]},
        {"blocks": [{"type": "section", "accessory": {"type": "image", "image_url": HOST}}]},
        {"blocks": [{"type": "image", "slack_file": {"id": "F1"}}]},
        {"blocks": [{"type": "divider"}] * 51},
        {"blocks": {"type": "section"}},
        {"attachments": [{"text": "a", "actions": [{"text": "Approve"}]}]},
        {"attachments": [{"fields": [{"title": "a", "value": "b"}] * 26}]},
        {"attachments": [{"text": "a", "attachments": [{"text": "forwarded twice"}]}]},
        {"attachments": [{"text": "a", "files": ["F1"]}]},
        {"attachments": [{"text": "a", "files": [{"id": "F1", "mode": "hidden_by_limit"}]}]},
        {"attachments": [{}] * 101},
        {"files": [{"id": "F1", "is_external": True}]},
    ],
)
async def test_the_check_names_the_channel_of_each_lost_part(tmp_path: Path, part: Any) -> None:
    found = await read(write_export(tmp_path, {DAY: [slack_message(1, "text", **part)]}))
    assert [loss.subject for loss in found.survey.losses] == ["general"]


async def test_unread_files_roles_and_settings_are_named(tmp_path: Path) -> None:
    canvases = [{"id": "F1", "title": "Handbook"}]
    news = channel("C2", "news", properties={"posting_restricted_to": {"type": ["admin"]}})
    channels = [GENERAL, news, channel("C3", "rules", is_read_only=True)]
    users = [{"id": "U1", "name": "ann", "is_admin": True}, {"id": "U2", "is_restricted": True}]
    days = {"general/canvas_in_the_conversation": canvases}
    write_export(tmp_path, days, channels, canvases=canvases, lists=[], users=users)
    found = await read(tmp_path)
    assert found.named("files_not_read") == ["canvases.json", f"{next(iter(days))}.json"]
    assert found.named("slack_roles_left_out") == ["ann", "u2"]
    assert found.named("settings_left_out") == [
        "#news: posting permissions",
        "#rules: posting permissions",
    ]
