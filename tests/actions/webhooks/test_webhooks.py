"""Webhooks: their management, their tokens, and their messages among all others."""

import io
import random
from typing import Any

import msgspec
import pytest
from PIL import Image

from hearth.actions.messages.consumers import unread
from hearth.actions.messages.previews.fetch import PreviewFetcher
from hearth.actions.messages.previews.unfurl import LinkUnfurler
from hearth.actions.notifications.summaries import summarize_message
from hearth.actions.webhooks.avatars import RESIZE_THRESHOLD_BYTES
from hearth.core import errors
from hearth.core.i18n.english import ENGLISH
from hearth.core.messages.record import decode_record
from hearth.core.permissions import P
from hearth.core.webhooks.models import MAX_WEBHOOKS_PER_CHANNEL, Webhook
from hearth.net.outbound.policy import OutboundPolicy
from hearth.net.outbound.previews import HttpWebClient
from hearth.runtime.caches.webhooks import WebhookCache
from hearth.runtime.maintenance import check_stores
from tests.conformance.facts import response_errors
from tests.support.actions.app import ANN, BOB, CAT, GUILD, HIDDEN, MODS, TEXT, AppHarness
from tests.support.actions.attachments import follow, uploaded_file
from tests.support.actions.messages import result_ids
from tests.support.actions.previews import Site, look_up, site
from tests.support.actions.undo import expire
from tests.support.actions.webhooks import CHANGED, NOBODY, Hook
from tests.support.harness import poll_until
from tests.support.samples.components import button, error_codes, link, row
from tests.support.samples.images import data_uri, still

assert site


@pytest.fixture
async def hook(app: AppHarness) -> Hook:
    return await Hook.make(app)


async def allow(app: AppHarness, channel: int, target: int, allow: int = 0, deny: int = 0) -> None:
    body = {"type": 0 if target in (GUILD, MODS) else 1, "allow": allow, "deny": deny}
    at = {"channel_id": channel, "overwrite_id": target}
    await app.call("set_channel_permission_overwrite", ANN, body, **at)
    app.take_events()


async def audit(app: AppHarness) -> Any:
    log = await app.call("list_guild_audit_log_entries", ANN, guild_id=GUILD)
    assert response_errors("list_guild_audit_log_entries", log) == []
    return log


async def test_a_webhook_is_created_moved_and_deleted(app: AppHarness, hook: Hook) -> None:
    token = hook.shown["token"]
    assert len(token) == 68
    assert hook.shown["url"] == f"http://localhost/api/webhooks/{hook.id}/{token}"
    assert (hook.shown["user"]["id"], hook.shown["last_used_at"]) == (str(ANN), None)
    stored = await app.leader.metadata.guild(GUILD)
    assert stored is not None
    assert token.encode() not in msgspec.msgpack.encode(stored.webhooks)

    change = {"name": "Deploys", "channel_id": HIDDEN}
    await app.call("update_webhook", ANN, change, webhook_id=hook.id, reason="quieter")
    assert app.take_events() == ["WEBHOOKS_UPDATE", *CHANGED]
    assert (await hook.post())["channel_id"] == str(HIDDEN)
    assert await app.call("list_channel_webhooks", ANN, channel_id=TEXT) == []
    assert [webhook["name"] for webhook in (await audit(app))["webhooks"]] == ["Deploys"]

    assert "user" not in await hook.call("get_webhook_by_token")
    by_token = await hook.call("update_webhook_by_token", {"name": "Mine", "channel_id": TEXT})
    assert (by_token["name"], by_token["channel_id"]) == ("Mine", str(HIDDEN))
    await hook.call("delete_webhook_by_token")
    assert app.take_events() == CHANGED * 2
    await hook.expect_error(errors.UNKNOWN_WEBHOOK, "execute_webhook", {"content": "x"})
    log = await audit(app)
    entries = log["audit_log_entries"]
    assert [(entry["action_type"], int(entry["user_id"])) for entry in entries] == [
        (52, hook.id), (51, hook.id), (51, ANN), (50, ANN),
    ]  # fmt: skip
    assert entries[2]["reason"] == "quieter"
    assert entries[2]["changes"] == [
        {"key": "name", "old_value": "Builds", "new_value": "Deploys"},
        {"key": "channel_id", "old_value": str(TEXT), "new_value": str(HIDDEN)},
    ]
    assert token not in str(log)
    (kept,) = await app.call("list_messages", ANN, channel_id=HIDDEN)
    assert kept["author"]["username"] == "Deploys"


async def test_a_leaked_webhook_is_found_replaced_and_cleaned_up(
    app: AppHarness, hook: Hook
) -> None:
    old = await hook.post("Long ago")
    app.clock.seconds += 7200
    spam = await hook.call(
        "execute_webhook", {}, query={"wait": "1"}, uploads=[await uploaded_file(app)]
    )
    other = await app.call("create_message", BOB, {"content": "Stop it"}, channel_id=TEXT)
    app.take_events()
    result = await app.call("get_webhook", ANN, webhook_id=int(spam["webhook_id"]))
    assert result["last_used_at"] == spam["timestamp"]

    async def is_stored() -> bool:
        restarted = WebhookCache(app.leader.metadata, app.leader.tasks)
        return await restarted.last_uses(GUILD, [hook.id]) == {hook.id: app.leader.wall_ms()}

    await poll_until(is_stored)
    fresh = await app.call("replace_webhook_token", ANN, webhook_id=hook.id)
    assert app.take_events() == CHANGED
    for name in ("execute_webhook", "get_webhook_by_token", "delete_webhook_by_token"):
        await hook.expect_error(errors.INVALID_WEBHOOK_TOKEN, name, {"content": "x"})

    name = "bulk_delete_webhook_messages"
    assert await app.call(name, ANN, {"seconds": 3600}, webhook_id=hook.id) == {"deleted": 1}
    assert app.take_events() == ["MESSAGE_DELETE_BULK", "GUILD_AUDIT_LOG_ENTRY_CREATE"]
    left = await app.call("list_messages", ANN, channel_id=TEXT)
    assert [item["id"] for item in left] == [other["id"], old["id"]]
    assert await app.leader.metadata.file(int(spam["attachments"][0]["id"])) is None
    await Hook(app, fresh).post()


async def test_managers_reach_only_their_channels(app: AppHarness, hook: Hook) -> None:
    secret = await Hook.make(app, channel=HIDDEN)
    everyone = {"permissions": P.VIEW_CHANNEL | P.MANAGE_WEBHOOKS}
    await app.call("update_guild_role", ANN, everyone, guild_id=GUILD, role_id=GUILD)
    await allow(app, HIDDEN, CAT, deny=P.MANAGE_WEBHOOKS)
    for who, error in ((BOB, errors.MISSING_ACCESS), (CAT, errors.MISSING_PERMISSIONS)):
        listed = await app.call("get_guild_webhooks", who, guild_id=GUILD)
        assert [int(item["id"]) for item in listed] == [hook.id]
        await app.expect_error(error, "get_webhook", who, webhook_id=secret.id)
        await app.expect_error(
            error, "update_webhook", who, {"channel_id": HIDDEN}, webhook_id=hook.id
        )
    move = {"channel_id": 5}
    await app.expect_error(errors.UNKNOWN_CHANNEL, "update_webhook", ANN, move, webhook_id=hook.id)


async def test_limits_and_the_end_of_a_channel(app: AppHarness, hook: Hook) -> None:
    body = {"name": "x"}
    created = await app.call("create_guild_channel", ANN, body | {"type": 4}, guild_id=GUILD)
    app.take_events()
    category = int(created["id"])
    await app.expect_error(
        errors.WRONG_CHANNEL_TYPE, "create_webhook", ANN, body, channel_id=category
    )

    def fill(channel_id: int, ids: range) -> None:
        same = {"guild_id": GUILD, "name": "x", "token_hash": b"", "sealed_token": b""}
        more = [Webhook(id=id, channel_id=channel_id, **same) for id in ids]
        app.leader.publish(app.leader.aggregates[GUILD], more)

    fill(HIDDEN, range(1, 1 + MAX_WEBHOOKS_PER_CHANNEL))
    await app.expect_error(errors.MAX_WEBHOOKS, "create_webhook", ANN, body, channel_id=HIDDEN)
    move = {"channel_id": HIDDEN}
    await app.expect_error(errors.MAX_WEBHOOKS, "update_webhook", ANN, move, webhook_id=hook.id)
    fill(HIDDEN, range(1, 1000))
    await app.expect_error(errors.MAX_GUILD_WEBHOOKS, "create_webhook", ANN, body, channel_id=TEXT)
    for channel_id in (HIDDEN, TEXT):
        await app.call("delete_channel", ANN, channel_id=channel_id)
    app.take_events()
    assert (await app.snapshot()).webhooks == {}
    await hook.expect_error(errors.UNKNOWN_WEBHOOK, "execute_webhook", {"content": "x"})
    await expire(app)
    assert await app.leader.metadata.get_webhook_guild_id(hook.id) is None


async def test_wrong_tokens_do_not_use_up_the_rate_limit(app: AppHarness, hook: Hook) -> None:
    other, body = await Hook.make(app), {"content": "x"}
    for _ in range(5):
        await hook.expect_error(
            errors.INVALID_WEBHOOK_TOKEN, "execute_webhook", body, webhook_token="x"
        )
    await hook.expect_error(errors.RATE_LIMITED, "execute_webhook", body, webhook_token="x")
    for second in range(0, 24, 2):
        app.clock.seconds += 2 * bool(second)
        for _ in range(5):
            assert await app.call("execute_webhook", NOBODY, body, **hook.at) is None
        app.take_events()
        await hook.expect_error(errors.RATE_LIMITED, "execute_webhook", body)
    app.clock.seconds += 2
    late = await hook.expect_error(
        errors.RATE_LIMITED, "execute_slack_compatible_webhook", {"text": "x"}
    )
    assert late.extra["retry_after"] == 36
    await other.post()


async def test_everyone_is_mentioned_only_if_the_channel_allows_it(
    app: AppHarness, hook: Hook
) -> None:
    async def mentions(**body: Any) -> tuple[bool, int, int]:
        created = await hook.post(f"@everyone <@&{MODS}> <@{BOB}>", **body)
        return created["mention_everyone"], len(created["mention_roles"]), len(created["mentions"])

    request = {"parse": ["everyone", "roles", "users"]}
    assert await mentions(allowed_mentions=request) == (False, 0, 1)
    await allow(app, TEXT, MODS, P.MENTION_EVERYONE)
    assert await mentions(allowed_mentions=request) == (False, 0, 1)
    edit = {"content": "@everyone", "allowed_mentions": request}
    at = int((await hook.post())["id"])
    assert not (await hook.call("update_webhook_message", edit, message_id=at))["mention_everyone"]

    # Users cannot write here, so only webhooks and privileged roles get this right.
    await allow(app, TEXT, GUILD, P.MENTION_EVERYONE, P.SEND_MESSAGES)
    assert await mentions(allowed_mentions=request) == (True, 1, 1)
    assert await mentions() == (False, 0, 1)
    assert await mentions(allowed_mentions={"parse": []}) == (False, 0, 0)


async def test_a_token_reaches_only_its_own_messages(app: AppHarness, hook: Hook) -> None:
    theirs = await (await Hook.make(app)).post()
    bobs = await app.call("create_message", BOB, {"content": "Mine"}, channel_id=TEXT)
    app.take_events()
    for message in (theirs, bobs):
        for verb in ("get", "update", "delete"):
            at = int(message["id"])
            name = f"{verb}_webhook_message"
            await hook.expect_error(errors.UNKNOWN_MESSAGE, name, {"content": "x"}, message_id=at)
    await hook.expect_error(errors.EMPTY_MESSAGE, "execute_webhook", {"username": "x"})
    await hook.expect_error(
        errors.NOT_A_FORUM, "execute_webhook", {"content": "x", "thread_name": "y"}
    )
    thread = {"thread_id": str(HIDDEN)}
    await hook.expect_error(
        errors.UNKNOWN_CHANNEL, "execute_webhook", {"content": "x"}, query=thread
    )


async def test_an_edit_keeps_the_author_and_the_listed_files(app: AppHarness, hook: Hook) -> None:
    files = [
        await uploaded_file(app, "_a.txt"),
        await uploaded_file(app, "_b.txt", filename="b.txt"),
    ]
    created = await hook.call(
        "execute_webhook", {"username": "CI"}, query={"wait": "1"}, uploads=files
    )
    at, kept = int(created["id"]), created["attachments"][1]
    edit = {"content": "New", "username": "Other", "attachments": [kept]}
    changed = await hook.call("update_webhook_message", edit, message_id=at)
    assert (changed["author"], changed["content"]) == (created["author"], "New")
    assert [attachment["filename"] for attachment in changed["attachments"]] == ["b.txt"]
    assert (await hook.call("get_webhook_message", message_id=at))["edited_timestamp"]
    await hook.call("delete_webhook_message", message_id=at)
    assert app.take_events() == ["MESSAGE_CREATE", "MESSAGE_UPDATE", "MESSAGE_DELETE"]
    assert await app.leader.metadata.file(int(kept["id"])) is None


async def test_only_webhooks_of_applications_send_buttons(app: AppHarness, hook: Hook) -> None:
    request = {"wait": "true", "with_components": "true"}
    assert (await hook.post(components=[row(link())]))["components"] == []
    links = await hook.call("execute_webhook", {"components": [row(link())]}, query=request)
    assert len(links["components"]) == len(app.take_events()) == 1
    body = {"components": [row(button())]}
    for name, more in (
        ("execute_webhook", {}),
        ("update_webhook_message", {"message_id": int(links["id"])}),
    ):
        error = await hook.expect_error(errors.INVALID_FORM, name, body, query=request, **more)
        assert [path[:12] for path in error_codes(error.extra["errors"])] == ["components.0"]

    app.bots.add(CAT)
    await allow(app, TEXT, CAT, P.MANAGE_WEBHOOKS)
    own = await Hook.make(app, CAT)
    created = await own.post(None, **body)
    assert (created["application_id"], len(created["components"])) == (str(CAT), 1)
    assert "token" not in await app.call("get_webhook", ANN, webhook_id=own.id)
    await allow(app, TEXT, CAT)
    assert "token" in await app.call("get_webhook", CAT, webhook_id=own.id)


async def test_its_messages_work_like_all_others(app: AppHarness, hook: Hook) -> None:
    created = await hook.post(f"Kiln ready <@{BOB}>", username="Oven", embeds=[{"title": "Hot"}])
    id, author = int(created["id"]), created["author"]
    assert (author["id"], author["username"]) == (created["webhook_id"], "Oven")
    assert (author["bot"], author["discriminator"]) == (True, "0000")
    at = {"channel_id": TEXT, "message_id": id}

    reply = {"content": "Kiln?", "message_reference": {"message_id": id}}
    response = await app.call("create_message", BOB, reply, channel_id=TEXT)
    assert (response["referenced_message"]["author"], response["mentions"]) == (author, [])
    await app.call("add_my_message_reaction", BOB, emoji_name="👍", **at)
    await app.call("create_pin", CAT, **at)
    pins = await app.call("list_pins", BOB, channel_id=TEXT)
    assert pins["items"][0]["message"]["author"] == author
    await app.run_job(unread.step)
    assert (await app.call("list_recent_mentions", BOB))[0]["author"] == author
    for query in ({"author_type": "webhook"}, {"author_id": hook.id}, {"content": "hot"}):
        assert await result_ids(app, **query) == [id]
    await follow(app)
    assert await check_stores(app.leader) == []

    app.take_events()
    await app.expect_error(errors.NOT_THE_AUTHOR, "update_message", ANN, {"content": "x"}, **at)
    await app.call("delete_message", CAT, **at)
    log = await audit(app)
    assert log["audit_log_entries"][0]["target_id"] == log["webhooks"][0]["id"]
    assert author["id"] not in [user["id"] for user in log["users"]]


async def test_notifications_show_its_name_and_its_embed(app: AppHarness, hook: Hook) -> None:
    created = await hook.post(None, username="Oven", embeds=[{"title": "Too **hot**"}])
    message = decode_record(app.log.get(TEXT, int(created["id"])) or b"")
    received = summarize_message(app.leader.aggregates[GUILD], message, lambda _: True, ENGLISH)
    assert (received.author, received.text) == ("Oven", "Too hot")


@pytest.mark.parametrize("app", [1], indirect=True)
async def test_a_large_image_is_kept_small(app: AppHarness) -> None:
    noise = io.BytesIO()
    Image.frombytes("RGB", (300, 300), random.Random(1).randbytes(270_000)).save(noise, "PNG")
    hook = await Hook.make(app, avatar=data_uri(noise.getvalue()))
    asset = await app.leader.metadata.asset(f"avatars/{hook.id}/{hook.shown['avatar']}")
    assert asset is not None
    assert 0 < (await app.leader.blobs.size(asset.blob) or 0) < RESIZE_THRESHOLD_BYTES


@pytest.mark.parametrize("app", [1], indirect=True)
@pytest.mark.low_thresholds
async def test_messages_keep_the_image_that_they_were_posted_with(
    app: AppHarness, site: Site
) -> None:
    runtime = app.leader
    hook = await Hook.make(app, avatar=data_uri(still()))

    async def image(url: str | None = None) -> Any:
        return (await hook.post(avatar_url=url))["author"]["avatar"]

    async def is_kept(hash: str) -> bool:
        asset = await runtime.metadata.asset(f"avatars/{hook.id}/{hash}")
        return asset is not None and await runtime.metadata.filter_referenced_blobs(
            [asset.blob]
        ) == {asset.blob}

    own = (await hook.call("update_webhook_by_token", {"avatar": data_uri(still(width=9))}))[
        "avatar"
    ]
    assert not await is_kept(hook.shown["avatar"])  # No message shows it.
    bobs = (await app.call("update_my_user", BOB, {"avatar": data_uri(still(width=7))}))["avatar"]
    app.take_events()
    outside = site.add("/face.png", still(width=600), "image/png")
    assert await image() == await image("") == await image(outside) == own
    assert await image(f"https://cdn.example/avatars/{BOB}/{bobs}.png?size=64") == bobs
    assert await image(f"https://cdn.example/avatars/{BOB}/{'0' * 32}.png") == own
    assert site.asked == []

    web = HttpWebClient(OutboundPolicy([site.url.removeprefix("http://")], look_up))
    runtime.webhooks.download = LinkUnfurler(runtime, PreviewFetcher(runtime, web)).fetch_image
    # A message does not wait long for its image, so read the image before.
    assert await runtime.webhooks.download(outside, hook.id)
    fetched = await image(outside)
    assert fetched not in (own, bobs)
    assert await image(outside) == fetched
    assert site.asked == ["/face.png"]
    for wrong in (site.add("/page", "<title>No</title>"), f"{site.url}/none.png", "file:///a.png"):
        assert await image(wrong) == own
    await app.call("update_channel", ANN, {"link_previews": False}, channel_id=TEXT)
    app.take_events()
    assert await image(site.add("/other.png", still(), "image/png")) == own
    assert "/other.png" not in site.asked

    await hook.call("delete_webhook_by_token")
    assert [await is_kept(hash) for hash in (own, bobs, fetched)] == [True] * 3
