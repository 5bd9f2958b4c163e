"""Webhooks: their management, their tokens, and their messages among all others."""

import io
import random
from typing import Any

import msgspec
import pytest
from PIL import Image

from hearth.actions.messages.consumers import unread
from hearth.actions.messages.page_reader import PageReader
from hearth.actions.messages.previews import LinkPreviews
from hearth.actions.notifications.telling import told_of
from hearth.actions.webhooks.pictures import OWN_BYTES
from hearth.core import errors
from hearth.core.languages.english import ENGLISH
from hearth.core.models.webhooks import MOST_IN_CHANNEL, Webhook
from hearth.core.operations import ANONYMOUS
from hearth.core.permissions import P
from hearth.core.record import decode
from hearth.net.outside.addresses import Outside
from hearth.net.outside.previews import WebClient
from hearth.world.upkeep import check
from hearth.world.webhooks import Webhooks
from tests.actions.house import ANN, BOB, CAT, GUILD, HIDDEN, MODS, TEXT, House
from tests.actions.test_attachments import follow, sent
from tests.actions.test_previews import Site, look_up, site
from tests.actions.test_search import found
from tests.actions.undoing import expire
from tests.components import button, codes, link, row
from tests.conformance.facts import reply_faults
from tests.harness import until_yes
from tests.pictures import data_uri, still

assert site

NOBODY = 0
CHANGED = ["WEBHOOKS_UPDATE", "GUILD_AUDIT_LOG_ENTRY_CREATE"]


class Hook:
    """A webhook, and the calls of somebody who has its token."""

    def __init__(self, house: House, shown: Any) -> None:
        self.house, self.shown, self.id = house, shown, int(shown["id"])
        self.at: dict[str, Any] = {"webhook_id": self.id, "webhook_token": shown["token"]}
        house.principals[NOBODY] = ANONYMOUS

    @classmethod
    async def make(cls, house: House, who: int = ANN, channel: int = TEXT, **body: Any) -> "Hook":
        body = {"name": "Builds", **body}
        made = cls(house, await house.call("create_webhook", who, body, channel_id=channel))
        assert house.told() == CHANGED
        return made

    async def call(self, name: str, body: Any = None, **more: Any) -> Any:
        self.house.clock.seconds += 2
        return await self.house.call(name, NOBODY, body, **self.at | more)

    async def post(self, content: str | None = "Done", **body: Any) -> Any:
        query = {"wait": "true"}
        made = await self.call("execute_webhook", {"content": content, **body}, query=query)
        assert self.house.told() == ["MESSAGE_CREATE"]
        return made

    async def refused(self, error: errors.Error, name: str, body: Any = None, **more: Any) -> Any:
        return await self.house.refused(error, name, NOBODY, body, **self.at | more)


@pytest.fixture
async def hook(house: House) -> Hook:
    return await Hook.make(house)


async def allow(house: House, channel: int, target: int, allow: int = 0, deny: int = 0) -> None:
    body = {"type": 0 if target in (GUILD, MODS) else 1, "allow": allow, "deny": deny}
    at = {"channel_id": channel, "overwrite_id": target}
    await house.call("set_channel_permission_overwrite", ANN, body, **at)
    house.told()


async def audit(house: House) -> Any:
    log = await house.call("list_guild_audit_log_entries", ANN, guild_id=GUILD)
    assert reply_faults("list_guild_audit_log_entries", log) == []
    return log


async def test_a_webhook_is_created_moved_and_deleted(house: House, hook: Hook) -> None:
    token = hook.shown["token"]
    assert len(token) == 68
    assert hook.shown["url"] == f"http://localhost/api/webhooks/{hook.id}/{token}"
    assert (hook.shown["user"]["id"], hook.shown["last_used_at"]) == (str(ANN), None)
    stored = await house.owner.directory.guild(GUILD)
    assert stored is not None
    assert token.encode() not in msgspec.msgpack.encode(stored.webhooks)

    change = {"name": "Deploys", "channel_id": HIDDEN}
    await house.call("update_webhook", ANN, change, webhook_id=hook.id, reason="quieter")
    assert house.told() == ["WEBHOOKS_UPDATE", *CHANGED]
    assert (await hook.post())["channel_id"] == str(HIDDEN)
    assert await house.call("list_channel_webhooks", ANN, channel_id=TEXT) == []
    assert [each["name"] for each in (await audit(house))["webhooks"]] == ["Deploys"]

    assert "user" not in await hook.call("get_webhook_by_token")
    by_token = await hook.call("update_webhook_by_token", {"name": "Mine", "channel_id": TEXT})
    assert (by_token["name"], by_token["channel_id"]) == ("Mine", str(HIDDEN))
    await hook.call("delete_webhook_by_token")
    assert house.told() == CHANGED * 2
    await hook.refused(errors.UNKNOWN_WEBHOOK, "execute_webhook", {"content": "x"})
    log = await audit(house)
    entries = log["audit_log_entries"]
    assert [(each["action_type"], int(each["user_id"])) for each in entries] == [
        (52, hook.id), (51, hook.id), (51, ANN), (50, ANN),
    ]  # fmt: skip
    assert entries[2]["reason"] == "quieter"
    assert entries[2]["changes"] == [
        {"key": "name", "old_value": "Builds", "new_value": "Deploys"},
        {"key": "channel_id", "old_value": str(TEXT), "new_value": str(HIDDEN)},
    ]
    assert token not in str(log)
    (kept,) = await house.call("list_messages", ANN, channel_id=HIDDEN)
    assert kept["author"]["username"] == "Deploys"


async def test_a_leaked_webhook_is_found_replaced_and_cleaned_up(house: House, hook: Hook) -> None:
    old = await hook.post("Long ago")
    house.clock.seconds += 7200
    spam = await hook.call("execute_webhook", {}, query={"wait": "1"}, uploads=[await sent(house)])
    other = await house.call("create_message", BOB, {"content": "Stop it"}, channel_id=TEXT)
    house.told()
    shown = await house.call("get_webhook", ANN, webhook_id=int(spam["webhook_id"]))
    assert shown["last_used_at"] == spam["timestamp"]

    async def is_stored() -> bool:
        restarted = Webhooks(house.owner.directory, house.owner.tasks)
        return await restarted.last_uses(GUILD, [hook.id]) == {hook.id: house.owner.wall_ms()}

    await until_yes(is_stored)
    fresh = await house.call("replace_webhook_token", ANN, webhook_id=hook.id)
    assert house.told() == CHANGED
    for name in ("execute_webhook", "get_webhook_by_token", "delete_webhook_by_token"):
        await hook.refused(errors.INVALID_WEBHOOK_TOKEN, name, {"content": "x"})

    name = "bulk_delete_webhook_messages"
    assert await house.call(name, ANN, {"seconds": 3600}, webhook_id=hook.id) == {"deleted": 1}
    assert house.told() == ["MESSAGE_DELETE_BULK", "GUILD_AUDIT_LOG_ENTRY_CREATE"]
    left = await house.call("list_messages", ANN, channel_id=TEXT)
    assert [each["id"] for each in left] == [other["id"], old["id"]]
    assert await house.owner.directory.file(int(spam["attachments"][0]["id"])) is None
    await Hook(house, fresh).post()


async def test_managers_reach_only_their_channels(house: House, hook: Hook) -> None:
    secret = await Hook.make(house, channel=HIDDEN)
    everyone = {"permissions": P.VIEW_CHANNEL | P.MANAGE_WEBHOOKS}
    await house.call("update_guild_role", ANN, everyone, guild_id=GUILD, role_id=GUILD)
    await allow(house, HIDDEN, CAT, deny=P.MANAGE_WEBHOOKS)
    for who, error in ((BOB, errors.MISSING_ACCESS), (CAT, errors.MISSING_PERMISSIONS)):
        listed = await house.call("get_guild_webhooks", who, guild_id=GUILD)
        assert [int(each["id"]) for each in listed] == [hook.id]
        await house.refused(error, "get_webhook", who, webhook_id=secret.id)
        await house.refused(
            error, "update_webhook", who, {"channel_id": HIDDEN}, webhook_id=hook.id
        )
    move = {"channel_id": 5}
    await house.refused(errors.UNKNOWN_CHANNEL, "update_webhook", ANN, move, webhook_id=hook.id)


async def test_limits_and_the_end_of_a_channel(house: House, hook: Hook) -> None:
    body = {"name": "x"}
    made = await house.call("create_guild_channel", ANN, body | {"type": 4}, guild_id=GUILD)
    house.told()
    category = int(made["id"])
    await house.refused(errors.WRONG_CHANNEL_TYPE, "create_webhook", ANN, body, channel_id=category)

    def fill(channel_id: int, ids: range) -> None:
        same = {"guild_id": GUILD, "name": "x", "token_hash": b"", "sealed_token": b""}
        more = [Webhook(id=id, channel_id=channel_id, **same) for id in ids]
        house.owner.publish(house.owner.homes[GUILD], more)

    fill(HIDDEN, range(1, 1 + MOST_IN_CHANNEL))
    await house.refused(errors.MAX_WEBHOOKS, "create_webhook", ANN, body, channel_id=HIDDEN)
    move = {"channel_id": HIDDEN}
    await house.refused(errors.MAX_WEBHOOKS, "update_webhook", ANN, move, webhook_id=hook.id)
    fill(HIDDEN, range(1, 1000))
    await house.refused(errors.MAX_GUILD_WEBHOOKS, "create_webhook", ANN, body, channel_id=TEXT)
    for channel_id in (HIDDEN, TEXT):
        await house.call("delete_channel", ANN, channel_id=channel_id)
    house.told()
    assert (await house.snapshot()).webhooks == {}
    await hook.refused(errors.UNKNOWN_WEBHOOK, "execute_webhook", {"content": "x"})
    await expire(house)
    assert await house.owner.directory.guild_of_webhook(hook.id) is None


async def test_wrong_tokens_do_not_use_up_the_rate_limit(house: House, hook: Hook) -> None:
    other, body = await Hook.make(house), {"content": "x"}
    for _ in range(5):
        await hook.refused(errors.INVALID_WEBHOOK_TOKEN, "execute_webhook", body, webhook_token="x")
    await hook.refused(errors.RATE_LIMITED, "execute_webhook", body, webhook_token="x")
    for second in range(0, 24, 2):
        house.clock.seconds += 2 * bool(second)
        for _ in range(5):
            assert await house.call("execute_webhook", NOBODY, body, **hook.at) is None
        house.told()
        await hook.refused(errors.RATE_LIMITED, "execute_webhook", body)
    house.clock.seconds += 2
    late = await hook.refused(
        errors.RATE_LIMITED, "execute_slack_compatible_webhook", {"text": "x"}
    )
    assert late.more["retry_after"] == 36
    await other.post()


async def test_everyone_is_mentioned_only_if_the_channel_allows_it(
    house: House, hook: Hook
) -> None:
    async def mentions(**body: Any) -> tuple[bool, int, int]:
        made = await hook.post(f"@everyone <@&{MODS}> <@{BOB}>", **body)
        return made["mention_everyone"], len(made["mention_roles"]), len(made["mentions"])

    asked = {"parse": ["everyone", "roles", "users"]}
    assert await mentions(allowed_mentions=asked) == (False, 0, 1)
    await allow(house, TEXT, MODS, P.MENTION_EVERYONE)
    assert await mentions(allowed_mentions=asked) == (False, 0, 1)
    edit = {"content": "@everyone", "allowed_mentions": asked}
    at = int((await hook.post())["id"])
    assert not (await hook.call("update_webhook_message", edit, message_id=at))["mention_everyone"]

    # People cannot write here, so only webhooks and privileged roles get this right.
    await allow(house, TEXT, GUILD, P.MENTION_EVERYONE, P.SEND_MESSAGES)
    assert await mentions(allowed_mentions=asked) == (True, 1, 1)
    assert await mentions() == (False, 0, 1)
    assert await mentions(allowed_mentions={"parse": []}) == (False, 0, 0)


async def test_a_token_reaches_only_its_own_messages(house: House, hook: Hook) -> None:
    theirs = await (await Hook.make(house)).post()
    bobs = await house.call("create_message", BOB, {"content": "Mine"}, channel_id=TEXT)
    house.told()
    for message in (theirs, bobs):
        for verb in ("get", "update", "delete"):
            at = int(message["id"])
            name = f"{verb}_webhook_message"
            await hook.refused(errors.UNKNOWN_MESSAGE, name, {"content": "x"}, message_id=at)
    await hook.refused(errors.EMPTY_MESSAGE, "execute_webhook", {"username": "x"})
    await hook.refused(errors.NOT_A_FORUM, "execute_webhook", {"content": "x", "thread_name": "y"})
    thread = {"thread_id": str(HIDDEN)}
    await hook.refused(errors.UNKNOWN_CHANNEL, "execute_webhook", {"content": "x"}, query=thread)


async def test_an_edit_keeps_the_author_and_the_listed_files(house: House, hook: Hook) -> None:
    files = [await sent(house, "_a.txt"), await sent(house, "_b.txt", filename="b.txt")]
    made = await hook.call(
        "execute_webhook", {"username": "CI"}, query={"wait": "1"}, uploads=files
    )
    at, kept = int(made["id"]), made["attachments"][1]
    edit = {"content": "New", "username": "Other", "attachments": [kept]}
    changed = await hook.call("update_webhook_message", edit, message_id=at)
    assert (changed["author"], changed["content"]) == (made["author"], "New")
    assert [each["filename"] for each in changed["attachments"]] == ["b.txt"]
    assert (await hook.call("get_webhook_message", message_id=at))["edited_timestamp"]
    await hook.call("delete_webhook_message", message_id=at)
    assert house.told() == ["MESSAGE_CREATE", "MESSAGE_UPDATE", "MESSAGE_DELETE"]
    assert await house.owner.directory.file(int(kept["id"])) is None


async def test_only_webhooks_of_applications_send_buttons(house: House, hook: Hook) -> None:
    asked = {"wait": "true", "with_components": "true"}
    assert (await hook.post(components=[row(link())]))["components"] == []
    links = await hook.call("execute_webhook", {"components": [row(link())]}, query=asked)
    assert len(links["components"]) == len(house.told()) == 1
    body = {"components": [row(button())]}
    for name, more in (
        ("execute_webhook", {}),
        ("update_webhook_message", {"message_id": int(links["id"])}),
    ):
        refused = await hook.refused(errors.INVALID_FORM, name, body, query=asked, **more)
        assert [path[:12] for path in codes(refused.more["errors"])] == ["components.0"]

    house.bots.add(CAT)
    await allow(house, TEXT, CAT, P.MANAGE_WEBHOOKS)
    own = await Hook.make(house, CAT)
    made = await own.post(None, **body)
    assert (made["application_id"], len(made["components"])) == (str(CAT), 1)
    assert "token" not in await house.call("get_webhook", ANN, webhook_id=own.id)
    await allow(house, TEXT, CAT)
    assert "token" in await house.call("get_webhook", CAT, webhook_id=own.id)


async def test_its_messages_work_like_all_others(house: House, hook: Hook) -> None:
    made = await hook.post(f"Kiln ready <@{BOB}>", username="Oven", embeds=[{"title": "Hot"}])
    id, author = int(made["id"]), made["author"]
    assert (author["id"], author["username"]) == (made["webhook_id"], "Oven")
    assert (author["bot"], author["discriminator"]) == (True, "0000")
    at = {"channel_id": TEXT, "message_id": id}

    reply = {"content": "Kiln?", "message_reference": {"message_id": id}}
    answer = await house.call("create_message", BOB, reply, channel_id=TEXT)
    assert (answer["referenced_message"]["author"], answer["mentions"]) == (author, [])
    await house.call("add_my_message_reaction", BOB, emoji_name="👍", **at)
    await house.call("create_pin", CAT, **at)
    pins = await house.call("list_pins", BOB, channel_id=TEXT)
    assert pins["items"][0]["message"]["author"] == author
    await unread.step(house.owner)
    assert (await house.call("list_recent_mentions", BOB))[0]["author"] == author
    for query in ({"author_type": "webhook"}, {"author_id": hook.id}, {"content": "hot"}):
        assert await found(house, **query) == [id]
    await follow(house)
    assert await check(house.owner) == []

    house.told()
    await house.refused(errors.NOT_THE_AUTHOR, "update_message", ANN, {"content": "x"}, **at)
    await house.call("delete_message", CAT, **at)
    log = await audit(house)
    assert log["audit_log_entries"][0]["target_id"] == log["webhooks"][0]["id"]
    assert author["id"] not in [user["id"] for user in log["users"]]


async def test_notifications_show_its_name_and_its_embed(house: House, hook: Hook) -> None:
    made = await hook.post(None, username="Oven", embeds=[{"title": "Too **hot**"}])
    message = decode(house.owner.log.get(TEXT, int(made["id"])) or b"")
    told = told_of(house.owner.homes[GUILD], message, lambda _: True, ENGLISH)
    assert (told.author, told.text) == ("Oven", "Too hot")


@pytest.mark.parametrize("house", [1], indirect=True)
async def test_a_large_picture_is_kept_small(house: House) -> None:
    noise = io.BytesIO()
    Image.frombytes("RGB", (300, 300), random.Random(1).randbytes(270_000)).save(noise, "PNG")
    hook = await Hook.make(house, avatar=data_uri(noise.getvalue()))
    asset = await house.owner.directory.asset(f"avatars/{hook.id}/{hook.shown['avatar']}")
    assert asset is not None
    assert 0 < (await house.owner.blobs.size(asset.blob) or 0) < OWN_BYTES


@pytest.mark.parametrize("house", [1], indirect=True)
async def test_messages_keep_the_picture_that_they_were_posted_with(
    house: House, site: Site
) -> None:
    world = house.owner
    hook = await Hook.make(house, avatar=data_uri(still()))

    async def picture(url: str | None = None) -> Any:
        return (await hook.post(avatar_url=url))["author"]["avatar"]

    async def is_kept(hash: str) -> bool:
        asset = await world.directory.asset(f"avatars/{hook.id}/{hash}")
        return asset is not None and await world.directory.referenced([asset.blob]) == {asset.blob}

    own = (await hook.call("update_webhook_by_token", {"avatar": data_uri(still(width=9))}))[
        "avatar"
    ]
    assert not await is_kept(hook.shown["avatar"])  # No message shows it.
    bobs = (await house.call("update_my_user", BOB, {"avatar": data_uri(still(width=7))}))["avatar"]
    house.told()
    outside = site.add("/face.png", still(width=600), "image/png")
    assert await picture() == await picture("") == await picture(outside) == own
    assert await picture(f"https://cdn.example/avatars/{BOB}/{bobs}.png?size=64") == bobs
    assert await picture(f"https://cdn.example/avatars/{BOB}/{'0' * 32}.png") == own
    assert site.asked == []

    web = WebClient(Outside([site.url.removeprefix("http://")], look_up))
    world.webhooks.download = LinkPreviews(world, PageReader(world, web)).picture
    # A message does not wait long for its picture, so read the picture before.
    assert await world.webhooks.download(outside, hook.id)
    fetched = await picture(outside)
    assert fetched not in (own, bobs)
    assert await picture(outside) == fetched
    assert site.asked == ["/face.png"]
    for wrong in (site.add("/page", "<title>No</title>"), f"{site.url}/none.png", "file:///a.png"):
        assert await picture(wrong) == own
    await house.call("update_channel", ANN, {"link_previews": False}, channel_id=TEXT)
    house.told()
    assert await picture(site.add("/other.png", still(), "image/png")) == own
    assert "/other.png" not in site.asked

    await hook.call("delete_webhook_by_token")
    assert [await is_kept(hash) for hash in (own, bobs, fetched)] == [True] * 3
