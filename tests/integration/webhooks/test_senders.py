"""Real senders post through webhooks: discord-webhook, apprise, Slack's SDK, and GitHub's forms."""

import asyncio
import json
from collections.abc import AsyncIterator, Iterator
from pathlib import Path
from typing import Any
from urllib.parse import urlencode

import aiohttp
import pytest

from hearth.net.rest.app import _redact_path
from tests.conformance.facts import schema_errors
from tests.support.harness import Server
from tests.support.integration.guilds import GuildEnv
from tests.support.integration.personal_data import download_export, wait_for_export
from tests.support.samples.github import SUPPORTED_EVENTS
from tests.support.samples.images import data_uri, still

pytestmark = pytest.mark.usefixtures("clean_log")

FORM = "application/x-www-form-urlencoded"


@pytest.fixture(scope="module")
def server(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Server]:
    """Start a server with two workers that logs everything."""
    data = tmp_path_factory.mktemp("server") / "data"
    running = Server(data, HEARTH_SERVER_WORKERS="2", HEARTH_LOG_LEVEL="debug").start()
    yield running
    assert running.stop() == 0


class Hook:
    """A webhook of the test guild's channel."""

    def __init__(self, guild_env: GuildEnv, shown: Any) -> None:
        self.guild_env, self.id, self.token, self.url = (
            guild_env,
            shown["id"],
            shown["token"],
            shown["url"],
        )
        self.avatar = shown["avatar"]
        assert self.url == f"{guild_env.server.url}/api/webhooks/{self.id}/{self.token}"

    async def messages(self) -> list[Any]:
        """Return the messages of the webhook, oldest first."""
        page = (await self.guild_env.bob.get(f"/channels/{self.guild_env.channel}/messages")).body
        return [item for item in reversed(page) if item.get("webhook_id") == self.id]

    async def send(self, path: str, body: str, kind: str, **headers: str) -> tuple[int, str]:
        """Post a body on a new connection, which reaches either worker."""
        headers["Content-Type"] = kind
        async with aiohttp.request("POST", self.url + path, data=body, headers=headers) as response:
            return response.status, await response.text()


@pytest.fixture
async def hook(guild_env: GuildEnv, monkeypatch: pytest.MonkeyPatch) -> AsyncIterator[Hook]:
    for name in ("http_proxy", "https_proxy", "all_proxy"):
        monkeypatch.delenv(name, raising=False)
        monkeypatch.delenv(name.upper(), raising=False)
    created = await guild_env.ann.post(
        f"/channels/{guild_env.channel}/webhooks", {"name": "Builds"}
    )
    yield Hook(guild_env, created.body)
    token = created.body["token"].encode()
    stored = [guild_env.server.log, *guild_env.server.data.glob("metadata.db*")]
    assert len(stored) > 1
    assert not any(token in file.read_bytes() for file in stored)


async def test_discord_webhook_posts_edits_and_deletes(hook: Hook) -> None:
    from discord_webhook import DiscordEmbed, DiscordWebhook

    sender = DiscordWebhook(
        hook.url, content="Start", username="CI", rate_limit_retry=True, timeout=60
    )
    embed = DiscordEmbed(title="Build", description="Runs", color="03b2f8")
    embed.add_embed_field(name="Step", value="1")
    embed.set_timestamp()
    embed.set_thumbnail(url="attachment://a.png")
    sender.add_embed(embed)
    sender.add_file(b"log", "a.txt")
    sender.add_file(still(), "a.png")
    assert (await asyncio.to_thread(sender.execute)).status_code == 200
    (created,) = await hook.messages()
    assert (created["author"]["username"], created["embeds"][0]["color"]) == ("CI", 0x03B2F8)
    assert created["embeds"][0]["thumbnail"]["width"] == 40

    sender.content = "Done"
    assert (await asyncio.to_thread(sender.edit)).status_code == 200
    (edited,) = await hook.messages()
    assert edited["content"] == "Done"
    assert [attachment["filename"] for attachment in edited["attachments"]] == ["a.txt"]
    assert (await asyncio.to_thread(sender.delete)).status_code == 204
    assert await hook.messages() == []


@pytest.mark.filterwarnings("ignore:'imghdr' is deprecated")
async def test_apprise_posts(hook: Hook, tmp_path: Path) -> None:
    from apprise import Apprise

    server = hook.guild_env.server
    target: Any = Apprise.instantiate(f"discord://{hook.id}/{hook.token}?format=markdown&avatar=no")
    # This plugin has Discord's host in its code. It must lead here before the first request.
    assert target.notify_url.endswith("/api/webhooks")
    target.notify_url = f"{server.url}/api/webhooks"
    (file := tmp_path / "report.txt").write_text("All is well")
    note = {"title": "Backup", "body": "It has finished."}
    assert await asyncio.to_thread(Apprise(target).notify, attach=str(file), **note)
    first, *others = await hook.messages()
    assert "It has finished." in json.dumps(first["embeds"])
    assert [attachment["filename"] for attachment in [first, *others][-1]["attachments"]] == [
        "report.txt"
    ]

    # The plugin for JSON takes any host, so it needs no change of code.
    address = f"json://{hook.url.partition('://')[2]}?:message=content"
    assert await asyncio.to_thread(Apprise(address).notify, body="Plain")
    assert (await hook.messages())[-1]["content"] == "Plain"


async def test_slacks_sdk_posts(hook: Hook) -> None:
    from slack_sdk.models.attachments import Attachment, AttachmentField
    from slack_sdk.models.blocks import HeaderBlock, SectionBlock
    from slack_sdk.webhook import WebhookClient

    answer = await asyncio.to_thread(
        WebhookClient(f"{hook.url}/slack", timeout=60).send,
        text="Deployed",
        blocks=[HeaderBlock(text="Deploy"), SectionBlock(text="*Done* <!channel>")],
        attachments=[
            Attachment(text="v2", color="good", fields=[AttachmentField(title="A", value="b")])
        ],
    )
    assert (answer.status_code, answer.body) == (200, "ok")
    (created,) = await hook.messages()
    assert (created["content"], created["mention_everyone"]) == (
        "### Deploy\n**Done** @everyone",
        False,
    )
    assert created["embeds"][0]["fields"] == [{"name": "A", "value": "b", "inline": True}]


async def test_githubs_deliveries_are_posted_in_both_of_its_forms(hook: Hook) -> None:
    for i, (event, (body, _)) in enumerate(
        [("ping", ({"zen": "Hi"}, "")), *SUPPORTED_EVENTS.items()]
    ):
        text, kind = json.dumps(body), "application/json"
        if i % 2:
            text, kind = urlencode({"payload": text}), FORM
        assert await hook.send("/github", text, kind, **{"X-GitHub-Event": event}) == (204, "")
    posted = await hook.messages()
    titles = [message["embeds"][0]["title"] for message in posted]
    assert titles == [f"[ann/kiln] {title}" for _, title in SUPPORTED_EVENTS.values()]
    assert schema_errors("[MessageResponse]", posted, "messages") == []


async def test_the_odd_forms_of_scripts_are_taken(hook: Hook) -> None:
    blank = {"username": "", "avatar_url": "", "embeds": None, "thread_name": "", "flags": 4096}
    for path, body, kind, status in (
        ("", '{"content": "1"}', FORM, 204),  # curl -d
        ("/?wait=True", "content=2&username=Sh", FORM, 200),
        ("?wait=1&with_components=0&thread_id=", '{"content": "3"}', "text/plain", 200),
        (
            "?wait=false",
            json.dumps({"content": "4", **blank}),
            "application/json; charset=utf-8",
            204,
        ),
        ("/slack", urlencode({"payload": '{"text": "5", "channel": "#a"}'}), FORM, 200),
    ):
        assert (await hook.send(path, body, kind, Authorization="Bot old"))[0] == status, body
    assert [item["content"] for item in await hook.messages()] == [*"12345"]
    status, text = await hook.send("", '{"username": "' + "x" * 81 + '", "embeds": [7]}', FORM)
    assert (status, json.loads(text)["errors"].keys()) == (400, {"username", "embeds"})


async def test_events_images_and_exports(guild_env: GuildEnv, hook: Hook) -> None:
    gateway = await guild_env.bot().connect()
    changed = await guild_env.ann.patch(f"/webhooks/{hook.id}", {"avatar": data_uri(still())})
    place = {"guild_id": str(guild_env.guild), "channel_id": str(guild_env.channel)}
    assert await gateway.event("WEBHOOKS_UPDATE") == place
    await hook.send("", '{"content": "Hello"}', "application/json")
    event = await gateway.event("MESSAGE_CREATE")
    assert schema_errors("MessageResponse", event, "event") == []
    assert (event["author"]["avatar"], "member" in event) == (changed.body["avatar"], False)
    read = guild_env.server.admin_call("read_messages", {"channel": str(guild_env.channel)})
    assert read["messages"][-1]["author"] == "Builds"
    assert (await guild_env.ann.post("/users/@me/harvest", {})).status < 300
    exported = await download_export(
        guild_env.ann, guild_env.server, await wait_for_export(guild_env.ann)
    )
    assert hook.id.encode() in exported
    assert hook.token.encode() not in exported

    await guild_env.ann.delete(f"/webhooks/{hook.id}")
    url = f"{guild_env.server.url}/cdn/avatars/{hook.id}/{event['author']['avatar']}.png"
    async with aiohttp.request("GET", url) as image:
        assert (image.status, image.content_type) == (200, "image/png")


def test_the_log_of_a_failed_call_has_no_token() -> None:
    path = f"/api/webhooks/{10**18}/{'a-_9' * 17}/messages/{10**18}"
    assert _redact_path(path) == "/api/webhooks/#/#/messages/#"
