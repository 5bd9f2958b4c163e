"""Messages over HTTP: parameters, limits, rejections, events and reply fields."""

from typing import Any

import pytest

from hearth.core.events.base import Intent
from hearth.core.permissions import P
from tests.support.harness import ALL_INTENTS, ApiResponse
from tests.support.integration.guilds import GuildEnv


async def send(guild_env: GuildEnv, **body: Any) -> ApiResponse:
    """Send a message as ann, who has all permissions."""
    return await guild_env.ann.post(f"/channels/{guild_env.channel}/messages", body)


async def allow(guild_env: GuildEnv, **bits: int) -> None:
    """Set the overwrite of @everyone in the channel."""
    path = f"/channels/{guild_env.channel}/permissions/{guild_env.guild}"
    response = await guild_env.ann.put(path, {"type": 0, **bits})
    assert response.status == 204, response.body


async def marker(guild_env: GuildEnv) -> str:
    """Send a message that marks the end of the events to check."""
    return (await guild_env.say(guild_env.ann, "marker"))["id"]


async def test_every_field_of_a_message_can_be_set(guild_env: GuildEnv) -> None:
    gateway = await guild_env.bob.connect()
    response = await send(guild_env, content="hello", nonce="n1", tts=False, flags=1 << 12)
    body = response.body
    author = {"id": str(guild_env.ann.id), "username": guild_env.ann.name}
    assert author.items() <= body.pop("author").items()
    assert body.pop("timestamp").endswith("+00:00")
    message_id = body.pop("id")
    assert body == {
        "type": 0,
        "channel_id": str(guild_env.channel),
        "content": "hello",
        "edited_timestamp": None,
        "tts": False,
        "mention_everyone": False,
        "mentions": [],
        "mention_roles": [],
        "embeds": [],
        "attachments": [],
        "components": [],
        "pinned": False,
        "flags": 1 << 12,
        "nonce": "n1",
    }
    event = await gateway.event("MESSAGE_CREATE")
    assert event["id"] == message_id
    assert event["guild_id"] == str(guild_env.guild)
    assert event["member"]["roles"] == []
    assert "user" not in event["member"]
    assert body.items() <= event.items()
    read = (await guild_env.ann.get(f"/channels/{guild_env.channel}/messages/{message_id}")).body
    assert read.keys() == {*body, "id", "author", "timestamp"} - {"nonce"}


async def test_content_is_trimmed(guild_env: GuildEnv) -> None:
    assert (await send(guild_env, content="\n  a  b \n")).body["content"] == "a  b"


@pytest.mark.parametrize("body", [{}, {"content": ""}, {"content": " \n\t"}, {"embeds": []}])
async def test_empty_messages_are_rejected(guild_env: GuildEnv, body: dict[str, Any]) -> None:
    response = await send(guild_env, **body)
    assert (response.status, response.code) == (400, 50006)


async def test_content_has_up_to_4000_characters(guild_env: GuildEnv) -> None:
    # A code point counts as one character, regardless of its size in bytes.
    assert (await send(guild_env, content="🔥" * 4000)).status == 200
    assert (await send(guild_env, content="🔥" * 4001)).code == 50035


async def test_nonces_are_validated(guild_env: GuildEnv) -> None:
    for nonce in ("x" * 25, 123456789012345678):
        assert (await send(guild_env, content="x", nonce=nonce)).body["nonce"] == nonce
    assert "nonce" not in (await send(guild_env, content="x")).body
    for wrong in ("x" * 26, 1.5, [1]):
        assert (await send(guild_env, content="x", nonce=wrong)).code == 50035


async def test_repeating_an_enforced_nonce_creates_no_second_message(guild_env: GuildEnv) -> None:
    one = await send(guild_env, content="one", nonce="n", enforce_nonce=True)
    two = await send(guild_env, content="two", nonce="n", enforce_nonce=True)
    assert one.body["id"] == two.body["id"]
    assert two.body["content"] == "one"
    # Another user's nonce, or a nonce without `enforce_nonce`, creates a new message.
    other = await guild_env.bob.post(
        f"/channels/{guild_env.channel}/messages",
        {"content": "x", "nonce": "n", "enforce_nonce": True},
    )
    third = await send(guild_env, content="three", nonce="n")
    assert len({one.body["id"], other.body["id"], third.body["id"]}) == 3


async def test_an_idempotency_key_is_validated_and_enforced(guild_env: GuildEnv) -> None:
    path = f"/channels/{guild_env.channel}/messages"
    one, two, invalid = [
        await guild_env.ann.post(path, {"content": "x"}, headers={"Idempotency-Key": key})
        for key in ("k", "k", "k" * 256)
    ]
    assert one.body["id"] == two.body["id"]
    assert invalid.code == 50035
    headers = {"Idempotency-Key": "k", "X-Hearth-No-Replay": "1"}
    assert (await guild_env.ann.post(path, {"content": "x"}, headers=headers)).code == 990401


async def test_an_abandoned_edit_does_not_undo_a_newer_one(guild_env: GuildEnv) -> None:
    path = f"/channels/{guild_env.channel}/messages"
    path += "/" + (await guild_env.ann.post(path, {"content": "first"})).body["id"]

    async def edit(content, change_ids):
        headers = {"X-Hearth-Change": change_ids}
        return await guild_env.ann.patch(path, {"content": content}, headers=headers)

    assert (await edit("new", "2,1")).status == 200
    assert (await edit("old", "1")).code == 990404
    assert (await edit("too many", ",".join("3" * 18))).code == 50035
    assert (await guild_env.ann.get(path)).body["content"] == "new"
    assert (await edit("enough", ",".join("3" * 17))).status == 200


async def test_tts_and_embeds_need_a_permission(guild_env: GuildEnv) -> None:
    path = f"/channels/{guild_env.channel}/messages"
    assert (await guild_env.bob.post(path, {"content": "x", "tts": True})).code == 50013
    await allow(guild_env, allow=P.SEND_TTS_MESSAGES, deny=P.EMBED_LINKS)
    assert (await guild_env.bob.post(path, {"content": "x", "tts": True})).body["tts"] is True
    embed = {"title": "x"}
    assert (await guild_env.bob.post(path, {"embeds": [embed]})).code == 50013
    assert (await send(guild_env, embeds=[embed])).status == 200


async def test_messages_can_contain_embeds(guild_env: GuildEnv) -> None:
    embed = {
        "title": " title ",
        "description": "text",
        "url": "https://example.org/x",
        "color": 0x3366FF,
        "timestamp": "2026-01-02T03:04:05Z",
        "author": {"name": "a", "url": "https://example.org", "icon_url": "https://example.org/a"},
        "footer": {"text": "f", "icon_url": "https://example.org/f"},
        "image": {"url": "https://example.org/i"},
        "thumbnail": {"url": "https://example.org/t"},
        "fields": [{"name": "n", "value": "v", "inline": True}, {"name": "m", "value": "w"}],
    }
    shown = (await send(guild_env, embeds=[embed])).body["embeds"]
    wanted = {
        **embed,
        "type": "rich",
        "title": "title",
        "timestamp": "2026-01-02T03:04:05.000000+00:00",
        "fields": [
            {"name": "n", "value": "v", "inline": True},
            {"name": "m", "value": "w", "inline": False},
        ],
    }
    assert shown == [wanted]


@pytest.mark.parametrize(
    ("embeds", "where"),
    [
        ([{"title": "x"}] * 11, "embeds"),
        ([{"title": "x" * 257}], "title"),
        ([{"description": "x" * 4097}], "description"),
        ([{"description": "x" * 3000}] * 3, "embeds"),
        ([{"title": "x", "fields": [{"name": "n", "value": "v"}] * 26}], "fields"),
        ([{"title": "x", "color": 1 << 24}], "color"),
        ([{"title": "x", "url": "ftp://example.org"}], "url"),
        ([{}], "embeds"),
    ],
)
async def test_embeds_outside_the_limits_are_rejected(
    guild_env: GuildEnv, embeds: list[Any], where: str
) -> None:
    response = await send(guild_env, embeds=embeds)
    assert (response.status, response.code) == (400, 50035)
    assert where in str(response.body["errors"])


async def test_categories_accept_no_messages(guild_env: GuildEnv) -> None:
    created = (
        await guild_env.ann.post(f"/guilds/{guild_env.guild}/channels", {"name": "c", "type": 4})
    ).body
    for path, body in (("messages", {"content": "x"}), ("typing", None)):
        response = await guild_env.ann.post(f"/channels/{created['id']}/{path}", body)
        assert (response.status, response.code) == (400, 50008)


async def test_voice_channels_accept_messages(guild_env: GuildEnv) -> None:
    created = (
        await guild_env.ann.post(f"/guilds/{guild_env.guild}/channels", {"name": "v", "type": 2})
    ).body
    response = await guild_env.ann.post(f"/channels/{created['id']}/messages", {"content": "x"})
    assert response.status == 200


# Replies and mentions


async def test_a_reply_contains_the_original_message(guild_env: GuildEnv) -> None:
    first = await guild_env.say(guild_env.bob, "first")
    await guild_env.bob.connect()
    reply = (await send(guild_env, content="x", message_reference={"message_id": first["id"]})).body
    assert reply["type"] == 19
    assert reply["message_reference"] == {
        "type": 0,
        "channel_id": str(guild_env.channel),
        "guild_id": str(guild_env.guild),
        "message_id": first["id"],
    }
    assert reply["referenced_message"]["content"] == "first"
    assert "referenced_message" not in reply["referenced_message"]
    assert [mention["id"] for mention in reply["mentions"]] == [str(guild_env.bob.id)]
    event = await guild_env.bob.event("MESSAGE_CREATE")
    assert event["referenced_message"]["id"] == first["id"]
    assert event["mentions"][0]["member"]["roles"] == []
    # The field is null for a deleted message, and missing if there never was one.
    await guild_env.bob.delete(f"/channels/{guild_env.channel}/messages/{first['id']}")
    read = (await guild_env.ann.get(f"/channels/{guild_env.channel}/messages/{reply['id']}")).body
    assert read["referenced_message"] is None
    assert "referenced_message" not in first


async def test_invalid_replies_are_rejected(guild_env: GuildEnv) -> None:
    gone = {"message_id": "5"}
    response = await send(guild_env, content="x", message_reference=gone)
    assert (response.status, response.code) == (400, 50035)
    assert response.body["errors"]["message_reference"]["_errors"]
    plain = await send(
        guild_env, content="x", message_reference={**gone, "fail_if_not_exists": False}
    )
    assert (plain.status, plain.body["type"]) == (200, 0)
    assert "message_reference" not in plain.body
    other = (await guild_env.ann.post(f"/guilds/{guild_env.guild}/channels", {"name": "o"})).body[
        "id"
    ]
    first = await guild_env.say(guild_env.ann, "x")
    response = await guild_env.ann.post(
        f"/channels/{other}/messages",
        {"content": "x", "message_reference": {"message_id": first["id"], "channel_id": "5"}},
    )
    assert response.code == 50035
    await guild_env.ann.put(f"/channels/{guild_env.channel}/messages/pins/{first['id']}")
    pinned = (await guild_env.ann.get(f"/channels/{guild_env.channel}/messages?limit=1")).body[0]
    assert pinned["type"] == 6
    response = await send(guild_env, content="x", message_reference={"message_id": pinned["id"]})
    assert response.body["errors"]["message_reference"]["_errors"][0]["code"] == (
        "REPLIES_CANNOT_REFERENCE_SYSTEM_MESSAGE"
    )
    await allow(guild_env, deny=P.READ_MESSAGE_HISTORY)
    response = await guild_env.bob.post(
        f"/channels/{guild_env.channel}/messages",
        {"content": "x", "message_reference": {"message_id": first["id"]}},
    )
    assert (response.status, response.code) == (400, 160002)


async def test_mentions_are_listed_in_the_message(guild_env: GuildEnv) -> None:
    roles = f"/guilds/{guild_env.guild}/roles"
    role = (await guild_env.ann.post(roles, {"name": "r", "mentionable": True})).body["id"]
    closed = (await guild_env.ann.post(roles, {"name": "s"})).body["id"]
    content = (
        f"<@{guild_env.bob.id}> <@!{guild_env.ann.id}> <@&{role}> <@&{closed}> "
        f"@everyone <@5> `<@1>`"
    )
    mine = (await send(guild_env, content=content)).body
    assert [mention["id"] for mention in mine["mentions"]] == [
        str(guild_env.bob.id),
        str(guild_env.ann.id),
    ]
    assert mine["mention_roles"] == [role, closed]
    assert mine["mention_everyone"] is True
    theirs = await guild_env.say(guild_env.bob, content)
    assert theirs["mention_roles"] == [role]
    assert theirs["mention_everyone"] is False
    none = (await send(guild_env, content=content, allowed_mentions={"parse": []})).body
    assert (none["mentions"], none["mention_roles"], none["mention_everyone"]) == ([], [], False)
    some = {"parse": ["roles"], "users": [str(guild_env.bob.id)]}
    some = (await send(guild_env, content=content, allowed_mentions=some)).body
    assert [mention["id"] for mention in some["mentions"]] == [str(guild_env.bob.id)]
    assert (some["mention_roles"], some["mention_everyone"]) == ([role, closed], False)
    both = {"parse": ["users"], "users": [str(guild_env.bob.id)]}
    assert (await send(guild_env, content="x", allowed_mentions=both)).code == 50035


async def test_a_mention_counts_at_once_for_somebody_who_logs_in(guild_env: GuildEnv) -> None:
    """Mentions are counted in rounds of a second, but READY waits for none of them."""
    path = f"/channels/{guild_env.channel}/messages"
    for _ in range(5):
        await guild_env.ann.post(path, {"content": f"<@{guild_env.bob.id}>"})
    gateway = await guild_env.bob.connect()
    ready = next(d for _, name, d in gateway.dispatches if name == "READY")
    (entry,) = [e for e in ready["read_state"]["entries"] if e["id"] == str(guild_env.channel)]
    assert entry["mention_count"] == 5


async def test_allowed_mentions_apply_to_replies(guild_env: GuildEnv) -> None:
    first = await guild_env.say(guild_env.bob, "x")
    reference = {"message_id": first["id"]}
    quiet = {"parse": [], "replied_user": False}
    reply = await send(guild_env, content="x", message_reference=reference, allowed_mentions=quiet)
    assert reply.body["mentions"] == []
    loud = {"parse": [], "replied_user": True}
    reply = await send(guild_env, content="x", message_reference=reference, allowed_mentions=loud)
    assert [mention["id"] for mention in reply.body["mentions"]] == [str(guild_env.bob.id)]


# Unsupported fields


@pytest.mark.parametrize(
    ("name", "value"),
    [
        ("shared_client_theme", {"colors": ["ff0000"]}),
    ],
)
async def test_unsupported_fields_are_rejected_by_name(
    guild_env: GuildEnv, name: str, value: Any
) -> None:
    response = await send(guild_env, content="x", **{name: value})
    assert (response.status, response.code) == (403, 40006)
    assert list(response.body["errors"]) == [name]
    empty = await send(
        guild_env, content="x", attachments=[], components=[], sticker_ids=[], poll=None
    )
    assert empty.status == 200


# Reading


async def test_messages_are_read_in_pages(guild_env: GuildEnv) -> None:
    ids = [(await guild_env.say(guild_env.ann, str(n)))["id"] for n in range(7)]
    path = f"/channels/{guild_env.channel}/messages"

    async def page(query: str) -> list[str]:
        return [str(ids.index(item["id"])) for item in (await guild_env.ann.get(path + query)).body]

    assert await page("") == list("6543210")
    assert await page("?limit=2") == list("65")
    assert await page(f"?limit=2&before={ids[3]}") == list("21")
    # With `after`, the page has the oldest messages after that ID, still sorted newest first.
    assert await page(f"?limit=2&after={ids[3]}") == list("54")
    # Both parameters cannot be combined: `after` wins.
    assert await page(f"?limit=2&after={ids[3]}&before={ids[0]}") == list("54")
    assert await page(f"?limit=3&around={ids[3]}") == list("432")
    assert await page(f"?limit=1&around={ids[3]}") == ["3"]
    assert await page(f"?around={ids[0]}") == list("6543210")
    for limit in ("0", "101", "x"):
        assert (await guild_env.ann.get(f"{path}?limit={limit}")).code == 50035


async def test_history_needs_its_permission(guild_env: GuildEnv) -> None:
    message = await guild_env.say(guild_env.ann, "x")
    await allow(guild_env, deny=P.READ_MESSAGE_HISTORY)
    path = f"/channels/{guild_env.channel}/messages"
    assert (await guild_env.bob.get(path)).body == []
    assert (await guild_env.bob.get(f"{path}/{message['id']}")).code == 50013
    assert (await guild_env.ann.get(f"{path}/5")).code == 10008


# Editing


async def test_editing_a_message(guild_env: GuildEnv) -> None:
    first = await guild_env.say(guild_env.bob, f"<@{guild_env.ann.id}>")
    await guild_env.ann.connect()
    path = f"/channels/{guild_env.channel}/messages/{first['id']}"
    edited = (await guild_env.bob.patch(path, {"content": " new "})).body
    assert edited["content"] == "new"
    assert edited["mentions"] == []
    assert edited["timestamp"] == first["timestamp"]
    assert edited["edited_timestamp"] > edited["timestamp"]
    event = await guild_env.ann.event("MESSAGE_UPDATE")
    assert event["guild_id"] == str(guild_env.guild)
    assert "member" in event
    assert edited.items() <= event.items()
    embeds = (await guild_env.bob.patch(path, {"embeds": [{"title": "x"}]})).body
    assert (embeds["content"], len(embeds["embeds"])) == ("new", 1)
    only = (await guild_env.bob.patch(path, {"content": None})).body
    assert (only["content"], len(only["embeds"])) == ("", 1)
    assert (await guild_env.bob.patch(path, {"embeds": None})).code == 50006
    assert (await guild_env.bob.patch(path, {"content": "x" * 4001})).code == 50035


async def test_an_edit_without_changes_sends_no_event(guild_env: GuildEnv) -> None:
    first = await guild_env.say(guild_env.bob, "x")
    gateway = await guild_env.ann.connect()
    path = f"/channels/{guild_env.channel}/messages/{first['id']}"
    for body in ({}, {"flags": 0}):
        same = (await guild_env.bob.patch(path, body)).body
        assert (same["content"], same["edited_timestamp"]) == ("x", None)
    await marker(guild_env)
    await gateway.event("MESSAGE_CREATE")
    assert "MESSAGE_UPDATE" not in gateway.names()


async def test_members_can_edit_only_their_own_messages(guild_env: GuildEnv) -> None:
    first = await guild_env.say(guild_env.bob, "x")
    path = f"/channels/{guild_env.channel}/messages/{first['id']}"
    assert (await guild_env.ann.patch(path, {"content": "y"})).code == 50005
    assert (await guild_env.ann.patch(path, {"embeds": []})).code == 50005
    hidden = (await guild_env.ann.patch(path, {"flags": 4})).body
    assert (hidden["flags"], hidden["edited_timestamp"]) == (4, None)
    cat = guild_env.member("cat")
    assert (await cat.patch(path, {"flags": 0})).code == 50013
    assert (await guild_env.bob.patch(path, {"flags": 0})).body["flags"] == 0
    gone = f"/channels/{guild_env.channel}/messages/5"
    assert (await guild_env.bob.patch(gone, {"content": "y"})).code == 10008


# Deleting


async def test_deleting_a_message(guild_env: GuildEnv) -> None:
    mine, theirs = await guild_env.say(guild_env.bob, "x"), await guild_env.say(guild_env.bob, "y")
    gateway = await guild_env.ann.connect()
    path = f"/channels/{guild_env.channel}/messages/"
    assert (await guild_env.bob.delete(path + mine["id"])).status == 204
    event = await gateway.event("MESSAGE_DELETE")
    assert event == {
        "id": mine["id"],
        "channel_id": str(guild_env.channel),
        "guild_id": str(guild_env.guild),
    }
    # Only deleting another user's message adds an audit log entry.
    assert "GUILD_AUDIT_LOG_ENTRY_CREATE" not in gateway.names()
    headers = {"X-Audit-Log-Reason": "spam"}
    assert (await guild_env.ann.delete(path + theirs["id"], headers=headers)).status == 204
    entry = await gateway.event("GUILD_AUDIT_LOG_ENTRY_CREATE")
    assert entry["action_type"] == 72
    assert entry["user_id"] == str(guild_env.ann.id)
    assert entry["target_id"] == str(guild_env.bob.id)
    assert entry["options"] == {"channel_id": str(guild_env.channel), "count": "1"}
    assert entry["reason"] == "spam"
    assert (await guild_env.ann.delete(path + theirs["id"])).code == 10008
    assert (await guild_env.ann.get(path + theirs["id"])).code == 10008


# Slow mode, message content intent, acknowledgements


async def test_slow_mode_does_not_apply_to_bots_and_members_who_bypass_it(
    guild_env: GuildEnv,
) -> None:
    await guild_env.ann.patch(f"/channels/{guild_env.channel}", {"rate_limit_per_user": 60})
    bot = guild_env.bot()
    for who in (guild_env.ann, guild_env.ann, bot, bot, guild_env.bob):
        await guild_env.say(who, "x")
    response = await guild_env.bob.post(f"/channels/{guild_env.channel}/messages", {"content": "x"})
    assert response.code == 20016
    await allow(guild_env, allow=P.MANAGE_MESSAGES | P.MANAGE_CHANNELS)
    response = await guild_env.bob.post(f"/channels/{guild_env.channel}/messages", {"content": "x"})
    assert response.code == 20016
    await allow(guild_env, allow=P.BYPASS_SLOWMODE)
    await guild_env.say(guild_env.bob, "x")


async def test_bots_without_the_intent_get_no_message_content(guild_env: GuildEnv) -> None:
    bot = guild_env.bot()
    gateway = await bot.connect(intents=ALL_INTENTS & ~Intent.MESSAGE_CONTENT)
    embeds = [{"title": "secret"}]
    first = (await send(guild_env, content="secret", embeds=embeds)).body
    event = await gateway.event("MESSAGE_CREATE")
    assert (event["content"], event["embeds"], event["author"]["id"]) == (
        "",
        [],
        str(guild_env.ann.id),
    )
    await send(guild_env, content=f"<@{bot.id}> look")
    assert (await gateway.event("MESSAGE_CREATE"))["content"] == f"<@{bot.id}> look"
    await guild_env.say(bot, "mine")
    assert (await gateway.event("MESSAGE_CREATE"))["content"] == "mine"
    # A reply that mentions the bot does not reveal the original message.
    reference = {"message_id": first["id"]}
    await send(guild_env, content=f"<@{bot.id}> this", message_reference=reference)
    event = await gateway.event("MESSAGE_CREATE")
    assert event["content"] == f"<@{bot.id}> this"
    assert event["referenced_message"]["content"] == ""


async def test_messages_can_be_acknowledged(guild_env: GuildEnv) -> None:
    message = await guild_env.say(guild_env.ann, f"<@{guild_env.bob.id}>")
    own_session = await guild_env.bob.connect()
    response = await guild_env.bob.post(
        f"/channels/{guild_env.channel}/messages/{message['id']}/ack", {}
    )
    assert (response.status, response.body) == (200, {"token": None})
    event = await own_session.event("MESSAGE_ACK")
    assert (event["channel_id"], event["message_id"]) == (str(guild_env.channel), message["id"])
    bot = guild_env.bot()
    response = await bot.post(f"/channels/{guild_env.channel}/messages/{message['id']}/ack", {})
    assert response.code == 20001


async def test_typing_is_announced(guild_env: GuildEnv) -> None:
    await guild_env.bob.connect()
    response = await guild_env.ann.post(f"/channels/{guild_env.channel}/typing")
    assert response.status == 204
    event = await guild_env.bob.event("TYPING_START")
    assert event["user_id"] == str(guild_env.ann.id)
