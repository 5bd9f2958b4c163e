"""Responses omit what the caller may not see, or cannot use."""

import json
from contextlib import nullcontext
from types import SimpleNamespace
from typing import Any
from unittest.mock import AsyncMock, Mock

import pytest

from hearth.actions.guilds.invites import first_open_channel
from hearth.actions.messages.previews.fetch import PreviewFetcher
from hearth.actions.messages.previews.unfurl import LinkUnfurler
from hearth.actions.notifications.evaluator import NotificationEvaluator
from hearth.actions.notifications.recipients import RecipientCache
from hearth.core.guilds.members import Hold
from hearth.core.messages.files.attachments import MediaLimits
from hearth.core.messages.files.image_processor import InvalidImageError
from hearth.core.messages.files.media_headers import MediaInfo
from hearth.core.messages.models import Message
from hearth.core.permissions import P
from tests.support.actions.attachments import follow
from tests.support.actions.guards import (
    DELETE_CHANNEL,
    DELETE_GUILD,
    KICK,
    MAKE_ADMIN,
    Case,
    Scene,
    Step,
    before,
    configure,
    deny,
    edit,
    hides,
    table,
    wait,
)
from tests.support.actions.push import DeviceEnv
from tests.support.sweeps.recipes import (
    result,
)
from tests.support.sweeps.requests import Request

AUDIT_LOG = "list_guild_audit_log_entries"
NO_CONNECT = deny(P.CONNECT, where="voice")


async def voice_file(scene: Scene) -> Any:
    message = await scene.get("voice_text")
    await follow(scene.app)
    return message["attachments"][0]


def refresh(channel: str) -> Request:
    url = f"http://localhost/cdn/attachments/{{{channel}}}/{{voice_file}}/{{voice_file.filename}}"
    return Request("refresh_attachment_urls", {"attachment_urls": [url]})


EXTRA_KINDS = {
    "voice_file": voice_file,
    "link": result("create_message", {"content": "<#{voice}>"}),
    "saved_link": result("save_message", message_id="{link}", given="named"),
    "named": edit("channels", "voice", name="secret"),
    "bot_follower": result(
        "follow_channel",
        {"webhook_channel_id": "{target}"},
        "webhook_id",
        by="bot",
        channel_id="{news}",
        given="admin",
    ),
    "admin": MAKE_ADMIN,
}


@table(
    hides(
        '"id": "{webhook}"',
        Request(AUDIT_LOG),
        Request("update_webhook", {"channel_id": "{target}"}),
        deny(P.VIEW_CHANNEL, where="target"),
    ),
    hides(
        '"id": "{event}"',
        Request(AUDIT_LOG),
        Request(
            "update_guild_scheduled_event", {"status": 1, "entity_type": 1, "channel_id": "{stage}"}
        ),
        deny(P.VIEW_CHANNEL, where="stage"),
    ),
    hides("{voice_text}", Request("global_search", given="indexed"), NO_CONNECT),
    hides("{voice_text}", Request("guild_search", given="indexed"), NO_CONNECT),
    hides("hm=", refresh("voice"), NO_CONNECT),
    hides("hm=", refresh("voice"), Request("delete_channel", channel_id="{voice}")),
    hides("hm=", refresh("voice"), DELETE_GUILD),
    hides("secret", Request("list_saved_messages", given="saved_link"), NO_CONNECT),
    hides(
        "secret",
        Request("list_saved_messages", given="saved_link"),
        Request("delete_channel", channel_id="{voice}"),
    ),
    hides(
        "source_channel",
        Request("get_webhook", webhook_id="{bot_follower}"),
        edit("members", "bot", holds=Hold.OWNER_EXPELLED),
    ),
    hides(
        "{channel}",
        Request(
            "get_oauth2_request",
            query={"client_id": "{bot}", "scope": "webhook.incoming", "response_type": "code"},
        ),
        edit("channels", "channel", type=4),
    ),
    hides(
        "{voice_text}",
        Request("dry_run_auto_moderation_rule", {"trigger_metadata": {"keyword_filter": ["x"]}}),
        NO_CONNECT,
    ),
    hides("hm=", refresh("voice"), before("load_aggregate", DELETE_GUILD)),
    hides(
        "hm=",
        refresh("voice"),
        before("load_aggregate", Request("delete_channel", channel_id="{voice}")),
    ),
    hides(
        "{voice_text}",
        Request("dry_run_auto_moderation_rule", {"trigger_metadata": {"keyword_filter": ["x"]}}),
        deny(P.READ_MESSAGE_HISTORY, where="voice"),
    ),
)
async def test_a_response_omits_what_became_inaccessible(scene: Scene, case: Case) -> None:
    await case.check(scene)


async def test_a_file_url_must_name_the_files_channel(scene: Scene) -> None:
    assert "hm=" not in json.dumps(await scene.send(refresh("channel")))


@pytest.mark.parametrize("enabled", [True, False])
async def test_a_local_link_gets_no_preview_where_previews_are_off(
    scene: Scene, enabled: bool
) -> None:
    url = (await scene.get("attachment"))["url"]
    await follow(scene.app)
    await scene.run(edit("channels", "channel", link_previews=enabled))
    assert bool((await scene.call("create_message", {"content": url}))["embeds"]) == enabled


async def test_administrators_do_not_see_that_they_are_flagged(scene: Scene) -> None:
    await scene.run(
        Request("act_on_guild_members", {"action": "flag", "user_ids": ["{user}"]}, by="owner"),
        MAKE_ADMIN,
    )
    assert "flagged" in json.dumps(await scene.call(AUDIT_LOG, by="owner"))
    assert "flagged" not in json.dumps(await scene.call(AUDIT_LOG))


async def test_a_held_moderator_does_not_count_as_a_reports_reader(scene: Scene) -> None:
    await scene.run(edit("members", "user", holds=Hold.RULES))
    assert not (await scene.call("report_member", by="member", user_id="{owner}"))["has_reader"]


async def test_newcomers_never_land_in_a_category(scene: Scene) -> None:
    await scene.run("category")
    assert first_open_channel((await scene.aggregate()).snapshot) == 0


async def test_notifications_need_a_member_and_channel_of_their_aggregate(scene: Scene) -> None:
    runtime, user_id, dm_id = scene.runtime, await scene.id("user"), await scene.id("dm")
    can_read = NotificationEvaluator(runtime, RecipientCache(runtime)).can_read
    dm = await runtime.load_aggregate(dm_id)
    assert can_read(dm, user_id, dm_id)
    assert not can_read(dm, await scene.id("stranger"), dm_id)
    assert not can_read(dm, user_id, await scene.id("channel"))
    assert not can_read(runtime.null_aggregate, user_id, dm_id)


@pytest.mark.parametrize("denied", [0, P.VIEW_CHANNEL])
async def test_a_thread_notifies_only_those_who_still_see_it(scene: Scene, denied: int) -> None:
    phones, user_id = DeviceEnv(scene.app), await scene.id("thread_member")
    await phones.add(user_id)
    await phones.new()
    await scene.run(deny(denied, "member"), wait(1))
    await scene.call("create_message", {"content": "<@{member}>"}, channel_id="{thread}")
    assert bool(await phones.new()) == bool(await phones.why(user_id)) == (not denied)


@pytest.mark.parametrize("step", [KICK, DELETE_CHANNEL, DELETE_GUILD, deny(P.EMBED_LINKS)])
async def test_no_preview_is_fetched_after_the_author_lost_access(scene: Scene, step: Step) -> None:
    aggregate, unfurler = await scene.aggregate(), LinkUnfurler(scene.runtime, None)
    message = Message(
        id=1,
        channel_id=await scene.id("channel"),
        author_id=await scene.id("user"),
        type=0,
        content="",
    )
    assert unfurler._can_embed(aggregate, message)
    await scene.run(step)
    assert not unfurler._can_embed(aggregate, message)


@pytest.mark.parametrize(
    ("served", "detected", "denied"),
    [
        ("text/html", "video/mp4", ()),
        ("video/mp4", "audio/ogg", ()),
        ("video/mp4", "video/mp4", (".mp4",)),
    ],
)
async def test_a_preview_copies_only_permitted_videos(
    scene: Scene, served: str, detected: str, denied: tuple[str, ...]
) -> None:
    stored = SimpleNamespace(size=1, hash=bytes(32)), MediaInfo(content_type=detected)
    await scene.run(
        configure("settings.media", MediaLimits(denied=denied)),
        configure("images.store", AsyncMock(return_value=stored)),
    )

    async def chunks():
        yield b"<html>" if served == "text/html" else bytes(16)

    response = Mock(content_type=served, chunks=chunks(), is_truncated=lambda: False)
    fetcher = PreviewFetcher(scene.runtime, Mock(get=lambda *_: nullcontext(response)))
    with pytest.raises(InvalidImageError):
        await fetcher._fetch_video("http://localhost/a.mp4")
