"""A sample request for each operation, and callers in each role."""

from collections.abc import Awaitable, Callable
from itertools import count
from typing import Any

import aiohttp
from msgspec import Struct

from hearth.core.operations import OPERATIONS
from hearth.core.permissions import P
from tests.conformance.facts import response_errors
from tests.support.harness import PASSWORD, Client, Server
from tests.support.samples.audio_video import mp3
from tests.support.samples.images import data_uri, still

_claimers = count()

ROLES = ("anonymous", "stranger", "member", "below", "above", "blind", "owner", "bot")


class RoleMatrixEnv:
    """A guild with a user in every role. All rows of the table share it."""

    guild: int
    text: int
    high: int
    low: int

    def __init__(self, server: Server) -> None:
        self.server = server
        users = (name for name in ROLES if name not in ("anonymous", "bot"))
        self.people = {name: server.create_user(name, PASSWORD) for name in users}
        self.victim = server.create_user("victim", PASSWORD)
        self.bad = server.create_user("bad")
        self.owner = self.people["owner"]
        self.guild, self.text = server.guild("House", "owner")
        self.people["bot"] = server.bot("bot", "owner", self.guild)
        for name in ("member", "below", "above", "blind", "victim"):
            server.join(self.guild, name)
        nobody = Client(server, 0, "", name="anonymous")
        self.people["anonymous"] = nobody
        self.clients = [*self.people.values(), self.victim, self.bad]
        self.targets: list[int] = []
        self.spare: list[int] = []
        """The channels of the current test. A guild cannot hold those of all tests."""

    async def build(self) -> None:
        """Create the roles, highest first: with equal positions, the older role ranks higher."""
        await self.do("PATCH", f"/guilds/{self.guild}/roles/{self.guild}", permissions=1024)
        self.high = await self.role()
        self.targets = [await self.role() for _ in range(12)]
        self.low = await self.role()
        for name, role in (("below", self.low), ("above", self.high), ("blind", self.high)):
            await self.give(self.people[name], role)
        await self.close()

    async def close(self) -> None:
        """Close the connections, which belong to the event loop of one test."""
        for client in self.clients:
            if client.gateway is not None:
                await client.gateway.close()
                client.gateway = None
            if client.session is not None:
                await client.session.close()

    async def do(self, method: str, path: str, **body: Any) -> Any:
        """Send a request as the owner, which must succeed."""
        response = await self.owner.call(method, path, json=body)
        assert response.status < 300, response.body
        return response.body

    async def role(self) -> int:
        """Create a role without permissions, below all others."""
        created = await self.do("POST", f"/guilds/{self.guild}/roles", name="role", permissions=0)
        return int(created["id"])

    async def give(self, who: Client, role: int) -> None:
        """Give a user a role."""
        await self.do("PUT", f"/guilds/{self.guild}/members/{who.id}/roles/{role}")

    async def channel(self, **more: Any) -> int:
        """Create a channel that everyone except `blind` sees."""
        blind = {"id": self.people["blind"].id, "type": 1, "allow": 0, "deny": P.VIEW_CHANNEL}
        created = await self.do(
            "POST",
            f"/guilds/{self.guild}/channels",
            name="new",
            permission_overwrites=[blind],
            **more,
        )
        self.spare.append(int(created["id"]))
        return self.spare[-1]

    async def message(self, channel: int) -> int:
        """Send a message as the victim, and return its ID."""
        everyone = {"type": 0, "allow": P.SEND_MESSAGES, "deny": 0}
        await self.do("PUT", f"/channels/{channel}/permissions/{self.guild}", **everyone)
        response = await self.victim.post(f"/channels/{channel}/messages", {"content": "x"})
        assert response.status == 200, response.body
        await self.do("DELETE", f"/channels/{channel}/permissions/{self.guild}")
        return int(response.body["id"])

    async def target(self) -> int:
        """Make the victim a member with the role between `low` and `high`, and return this role."""
        self.server.join(self.guild, "victim")
        await self.give(self.victim, self.targets[0])
        return self.targets[0]


Prepare = Callable[[RoleMatrixEnv], Awaitable[dict[str, Any]]]


class Row(Struct):
    """How to call an operation, and the result for each role: a status or an error code."""

    codes: dict[str, int]
    needs: int = 0
    body: dict[str, Any] | None = None
    prepare: Prepare | None = None
    query: dict[str, str] | None = None


def in_guild(status: int, member: int = 50013, below: int | None = None) -> dict[str, int]:
    """Return the codes of an operation in a guild that does not depend on a channel."""
    reached = status if below is None else below
    return {
        "anonymous": 401,
        "stranger": 50001,
        "member": member,
        "below": reached,
        "above": status,
        "blind": status,
        "owner": status,
        "bot": member,
    }


def in_channel(status: int, member: int = 50013, below: int | None = None) -> dict[str, int]:
    """Return the codes of an operation in a channel, which users who cannot see the channel cannot
    use.
    """
    return {**in_guild(status, member, below), "blind": 50001}


def signed_in(status: int) -> dict[str, int]:
    return dict.fromkeys(ROLES, status) | {"anonymous": 401}


IN_CONVERSATION = in_channel(50024, 50024) | {"bot": 20001}
OWNER = in_guild(50013) | {"bot": 20001}
BOTS = dict.fromkeys(ROLES, 20002) | {"anonymous": 401, "bot": 200}
PEOPLE = dict.fromkeys(ROLES, 204) | {"anonymous": 401, "bot": 20001}


def people(status: int) -> dict[str, int]:
    return dict.fromkeys(ROLES, status) | {"anonymous": 401, "bot": 20001}


def of_bot(status: int) -> dict[str, int]:
    """Return the codes of an operation for an application's bot and its owner."""
    return dict.fromkeys(ROLES, 50001) | {"anonymous": 401, "owner": status, "bot": status}


SIDES = {"type": 4, "name": "sides", "description": "Sides", "choices": [{"name": "6", "value": 6}]}
ROLL = {
    "name": "roll",
    "description": "Roll",
    "name_localizations": {"de": "w"},
    "options": [SIDES],
}


async def a_command(app: RoleMatrixEnv, place: str = "") -> dict[str, Any]:
    bot = app.people["bot"].id
    created = await app.do("POST", f"/applications/{bot}{place}/commands", **ROLL)
    return {"application_id": bot, "command_id": created["id"]}


async def a_guild_command(app: RoleMatrixEnv) -> dict[str, Any]:
    return await a_command(app, f"/guilds/{app.guild}")


async def all_commands(app: RoleMatrixEnv) -> dict[str, Any]:
    return {"application_id": app.people["bot"].id, "json": [ROLL]}


async def a_limited_command(app: RoleMatrixEnv) -> dict[str, Any]:
    created = await a_command(app)
    path = OPERATIONS["set_guild_application_command_permissions"].path
    nowhere = {"id": app.guild - 1, "type": 3, "permission": False}
    await app.do("PUT", path.format(guild_id=app.guild, **created), permissions=[nowhere])
    return created


async def a_click(app: RoleMatrixEnv) -> dict[str, Any]:
    bot, channel = app.people["bot"], await app.channel()
    button = {"type": 2, "style": 1, "custom_id": "b", "label": "b"}
    body = {"components": [{"type": 1, "components": [button]}]}
    path = f"/channels/{channel}/permissions/{bot.id}"
    await app.do("PUT", path, type=1, allow=P.VIEW_CHANNEL | P.SEND_MESSAGES)
    message = (await bot.post(f"/channels/{channel}/messages", body)).body
    place = {"application_id": bot.id, "channel_id": channel, "message_id": message["id"]}
    return {"json": {"type": 3, **place, "data": {"component_type": 2, "custom_id": "b"}}}


async def an_interaction(app: RoleMatrixEnv) -> dict[str, Any]:
    bot = app.people["bot"]
    gateway = bot.gateway or await bot.connect()
    await app.do("POST", "/interactions", **(await a_click(app))["json"])
    got = await gateway.event("INTERACTION_CREATE")
    return {"interaction_id": got["id"], "interaction_token": got["token"]}


async def a_claim(app: RoleMatrixEnv) -> dict[str, Any]:
    code = app.server.admin_call("create_claim_link")["link"].partition("#claim=")[2]
    name = f"claimer{next(_claimers)}"
    return {"json": {"username": name, "password": PASSWORD, "claim": code}}


async def a_member(app: RoleMatrixEnv) -> dict[str, Any]:
    app.server.join(app.guild, "victim")
    return {"user_id": app.victim.id}


async def a_channel(app: RoleMatrixEnv) -> dict[str, Any]:
    return {"channel_id": await app.channel()}


async def contact_settings(app: RoleMatrixEnv) -> dict[str, Any]:
    bits = P.VIEW_CHANNEL | READ | P.SEND_MESSAGES_IN_THREADS | P.MANAGE_THREADS
    role = await app.do("POST", f"/guilds/{app.guild}/roles", permissions=str(bits))
    return {"json": {"channel_id": await app.channel(), "role_id": role["id"]}}


async def a_contact_channel(app: RoleMatrixEnv) -> dict[str, Any]:
    settings = (await contact_settings(app))["json"]
    helper = app.server.create_user(f"helper{next(_claimers)}")
    app.server.join(app.guild, helper.name)
    await app.do("PUT", f"/guilds/{app.guild}/members/{helper.id}/roles/{settings['role_id']}")
    await app.do("PUT", f"/guilds/{app.guild}/contact", **settings)
    return {"channel_id": settings["channel_id"]}


async def a_kick(app: RoleMatrixEnv) -> dict[str, Any]:
    kicked = app.server.create_user(f"kicked{next(_claimers)}")
    app.server.join(app.guild, kicked.name)
    await app.do("DELETE", f"/guilds/{app.guild}/members/{kicked.id}")
    return {"json": {"action_type": 20, "user_ids": [kicked.id]}}


async def a_deletion(app: RoleMatrixEnv) -> dict[str, Any]:
    await app.do("DELETE", f"/channels/{await app.channel()}")
    listed = await app.owner.get(f"/guilds/{app.guild}/actions?limit=1")
    return {"action_id": listed.body["actions"][0]["id"]}


async def a_member_in_a_channel(app: RoleMatrixEnv) -> dict[str, Any]:
    return await a_member(app) | await a_channel(app)


async def a_role_in_a_channel(app: RoleMatrixEnv) -> dict[str, Any]:
    return await a_channel(app) | {"role_id": app.guild}


async def a_moderator_note(app: RoleMatrixEnv) -> dict[str, Any]:
    user_id = app.victim.id
    created = await app.do("POST", f"/guilds/{app.guild}/people/{user_id}/notes", content="x")
    return {"user_id": user_id, "note_id": created["id"]}


async def a_dry_run(app: RoleMatrixEnv) -> dict[str, Any]:
    return {"json": {"change": "delete_role", "role_id": app.targets[0]}}


async def a_message(app: RoleMatrixEnv) -> dict[str, Any]:
    channel = await app.channel()
    return {"channel_id": channel, "message_id": await app.message(channel)}


async def a_page(app: RoleMatrixEnv) -> dict[str, Any]:
    channel = await app.channel()
    message = await app.do("POST", f"/channels/{channel}/messages", content="x")
    path = f"/channels/{channel}/messages/{message['id']}"
    version_id = (await app.do("PUT", f"{path}/page", role_ids=[]))["page"]["version_id"]
    await app.do("PATCH", path, content="edited", page_version_id=version_id)
    return {"channel_id": channel, "message_id": message["id"], "version_id": version_id}


async def a_thread(app: RoleMatrixEnv) -> dict[str, Any]:
    created = await app.do("POST", f"/channels/{await app.channel()}/threads", name="x", type=11)
    return {"channel_id": created["id"], "user_id": app.owner.id}


async def a_question(app: RoleMatrixEnv) -> dict[str, Any]:
    forum = await app.channel(type=15, questions=True)
    post = await app.do("POST", f"/channels/{forum}/threads", name="x", message={"content": "x"})
    reply = await app.do("POST", f"/channels/{post['id']}/messages", content="x")
    await app.do("PUT", f"/channels/{post['id']}/answer", message_id=reply["id"])
    return {"channel_id": post["id"], "json": {"message_id": reply["id"]}}


async def a_solved_post(app: RoleMatrixEnv) -> dict[str, Any]:
    return {"channel_id": (await a_question(app))["channel_id"]}


async def a_text_for_later(app: RoleMatrixEnv) -> dict[str, Any]:
    channel = str(await app.channel())
    text = {"channel_id": channel, "scheduled_at": "2100-01-01T00:00:00Z", "content": "later"}
    return {"channel_id": channel, "json": text}


async def nothing_scheduled(app: RoleMatrixEnv) -> dict[str, Any]:
    return {"scheduled_id": 1}


async def an_overwrite(app: RoleMatrixEnv) -> dict[str, Any]:
    channel = await app.channel()
    allow = {"type": 0, "allow": P.VIEW_CHANNEL, "deny": 0}
    await app.do("PUT", f"/channels/{channel}/permissions/{app.guild}", **allow)
    return {"channel_id": channel, "overwrite_id": app.guild}


async def a_target(app: RoleMatrixEnv) -> dict[str, Any]:
    return {"user_id": app.victim.id, "role_id": await app.target()}


async def a_free_target(app: RoleMatrixEnv) -> dict[str, Any]:
    return {"role_id": app.targets.pop()}


async def a_bot(app: RoleMatrixEnv) -> dict[str, Any]:
    return {"application_id": app.people["bot"].id}


async def an_application(app: RoleMatrixEnv) -> dict[str, Any]:
    created = await app.do("POST", "/applications", name=f"app {next(_claimers)}")
    return {"application_id": created["id"]}


async def a_new_name(app: RoleMatrixEnv) -> dict[str, Any]:
    name = f"new_{next(_claimers)}"
    return {**await a_bot(app), "json": {"name": name, "image": data_uri(still())}}


async def an_application_emoji(app: RoleMatrixEnv) -> dict[str, Any]:
    at = await a_new_name(app)
    created = await app.do("POST", f"/applications/{at['application_id']}/emojis", **at.pop("json"))
    return {**at, "emoji_id": created["id"]}


async def a_dm(app: RoleMatrixEnv) -> dict[str, Any]:
    return {"json": {"recipient_id": app.victim.id}}


async def a_recipient(app: RoleMatrixEnv) -> dict[str, Any]:
    return {**await a_channel(app), "user_id": app.victim.id}


async def somebody(app: RoleMatrixEnv) -> dict[str, Any]:
    return {"user_id": app.victim.id}


async def an_unknown_remote(app: RoleMatrixEnv) -> dict[str, Any]:
    return {"remote_id": 1}


async def no_character(app: RoleMatrixEnv) -> dict[str, Any]:
    return {"character_id": 1}


async def a_keyring(app: RoleMatrixEnv) -> dict[str, Any]:
    return {"file_name": "keyring"}


async def a_harvest(app: RoleMatrixEnv) -> dict[str, Any]:
    return {"harvest_id": 1}


async def a_ticket(app: RoleMatrixEnv) -> dict[str, Any]:
    return {"ticket": "forged"}


GIF = {"src": "", "url": "http://localhost/a.gif", "width": 4, "height": 3}


async def a_gif_key(app: RoleMatrixEnv) -> dict[str, Any]:
    return {"key": "0"}


async def a_kind(app: RoleMatrixEnv) -> dict[str, Any]:
    return {"settings_type": 1}


async def of_dms(app: RoleMatrixEnv) -> dict[str, Any]:
    return {"guild_id": "@me"}


async def a_place(app: RoleMatrixEnv) -> dict[str, Any]:
    channel = await app.channel()
    return {"json": [{"id": channel, "position": 1}]}


async def an_order(app: RoleMatrixEnv) -> dict[str, Any]:
    return {"json": [{"id": await app.target(), "position": 1}]}


async def a_role_move(app: RoleMatrixEnv) -> dict[str, Any]:
    role_id = await app.target()
    return {"role_id": role_id, "json": {"target_id": role_id}}


async def a_ban(app: RoleMatrixEnv) -> dict[str, Any]:
    await app.do("PUT", f"/guilds/{app.guild}/bans/{app.bad.id}")
    return {"user_id": app.bad.id}


async def an_unban(app: RoleMatrixEnv) -> dict[str, Any]:
    await app.owner.delete(f"/guilds/{app.guild}/bans/{app.bad.id}")
    return {"json": {"user_ids": [app.bad.id]}}


async def a_free_member(app: RoleMatrixEnv) -> dict[str, Any]:
    await app.owner.delete(f"/guilds/{app.guild}/bans/{app.victim.id}")
    await app.target()
    return {"user_id": app.victim.id}


async def an_invite(app: RoleMatrixEnv) -> dict[str, Any]:
    channel = await app.channel()
    created = await app.do("POST", f"/channels/{channel}/invites")
    return {"code": created["code"], "channel_id": channel}


async def a_targeted_invite(app: RoleMatrixEnv) -> dict[str, Any]:
    listed = {"target_users_file": str(app.bad.id)}
    created = await app.do("POST", f"/channels/{await app.channel()}/invites", **listed)
    return {"code": created["code"]}


async def an_invite_target(app: RoleMatrixEnv) -> dict[str, Any]:
    return await a_targeted_invite(app) | {"user_id": app.victim.id}


async def some_invite_targets(app: RoleMatrixEnv) -> dict[str, Any]:
    return await a_targeted_invite(app) | {"json": {"user_ids": [str(app.bad.id)]}}


async def no_request(app: RoleMatrixEnv) -> dict[str, Any]:
    return {"request_id": 1}


async def an_invite_elsewhere(app: RoleMatrixEnv) -> dict[str, Any]:
    response = await app.bad.post("/guilds", {"name": "Other"})
    channel = response.body["system_channel_id"]
    created = await app.bad.post(f"/channels/{channel}/invites", {})
    return {"code": created.body["code"]}


async def a_guild_of_all(app: RoleMatrixEnv) -> dict[str, Any]:
    """Create a guild of the owner, with everyone except the stranger as a member."""
    guild, _ = app.server.guild("Room", "owner")
    for name in ("member", "below", "above", "blind"):
        app.server.join(guild, name)
    app.server.admin_call("join_bot", {"user": "bot", "permissions": 0}, guild_id=guild)
    return {"guild_id": guild}


async def an_emoji(app: RoleMatrixEnv) -> dict[str, Any]:
    path = f"/guilds/{app.guild}/emojis"
    created = await app.do("POST", path, name="wave", image=IMAGE)
    return {"emoji_id": int(created["id"])}


async def no_pack(app: RoleMatrixEnv) -> dict[str, Any]:
    return {"pack_id": app.guild}


async def an_import_upload(app: RoleMatrixEnv) -> dict[str, Any]:
    return {"upload": "0" * 32}


async def a_console_call(app: RoleMatrixEnv) -> dict[str, Any]:
    return {"name": "list_users"}


async def a_sticker(app: RoleMatrixEnv) -> dict[str, Any]:
    form = aiohttp.FormData({"name": "wave", "tags": "wave"}, default_to_multipart=True)
    form.add_field("file", still(), filename="a.png", content_type="image/png")
    created = await app.owner.call("POST", f"/guilds/{app.guild}/stickers", data=form)
    assert created.status == 201, created.body
    assert response_errors("create_guild_sticker", created.body) == []
    return {"sticker_id": int(created.body["id"])}


SPAM = {"category": "spam"}
NO_BOT = {"bot": 20001}
RULE = {"name": "r", "event_type": 1, "trigger_type": 1, "actions": [{"type": 1}]}


async def a_rule(app: RoleMatrixEnv) -> dict[str, Any]:
    """Return the guild's first automod rule, which is new if the last call deleted it."""
    path = f"/guilds/{app.guild}/auto-moderation/rules"
    known = await app.do("GET", path) or [await app.do("POST", path, **RULE)]
    return {"rule_id": known[0]["id"]}


async def a_sound(app: RoleMatrixEnv) -> dict[str, Any]:
    """Return the guild's first sound, which is new if the last call deleted it."""
    path = f"/guilds/{app.guild}/soundboard-sounds"
    known = (await app.do("GET", path))["items"] or [await app.do("POST", path, **SOUND)]
    return {"sound_id": known[0]["sound_id"]}


async def a_poll(app: RoleMatrixEnv) -> dict[str, Any]:
    channel = await app.channel()
    poll = {"question": {"text": "Tea?"}, "answers": [{"poll_media": {"text": "Yes"}}]}
    created = await app.do("POST", f"/channels/{channel}/messages", poll=poll)
    return {"channel_id": channel, "message_id": created["id"], "answer_id": 1}


async def some_news(app: RoleMatrixEnv) -> dict[str, Any]:
    channel = await app.channel(type=5)
    return {"channel_id": channel, "message_id": await app.message(channel)}


async def news_to_follow(app: RoleMatrixEnv) -> dict[str, Any]:
    return {"channel_id": await app.channel(type=5), "json": {"webhook_channel_id": app.text}}


async def a_follower(app: RoleMatrixEnv) -> dict[str, Any]:
    news, target = await app.channel(type=5), await app.channel()
    return await app.do("POST", f"/channels/{news}/followers", webhook_channel_id=target)


async def a_report(app: RoleMatrixEnv) -> dict[str, Any]:
    """Return the victim's report about a message of the member, where `blind` cannot look."""
    await app.target()
    channel = await app.channel()
    await app.do("PUT", f"/channels/{channel}/permissions/{app.guild}", type=0, allow=2048)
    sent = await app.people["member"].post(f"/channels/{channel}/messages", {"content": "x"})
    created = await app.victim.post(f"/channels/{channel}/messages/{sent.body['id']}/reports", SPAM)
    return {"report_id": created.body["id"]}


async def no_author(app: RoleMatrixEnv) -> dict[str, Any]:
    """Return a member in the place of an imported author."""
    return {"author_id": app.victim.id}


async def an_appeal(app: RoleMatrixEnv) -> dict[str, Any]:
    """Return an open appeal of a banned user."""
    await app.do("PUT", f"/guilds/{app.guild}/bans/{app.bad.id}")
    await app.bad.post(f"/guilds/{app.guild}/appeals", {"text": "Sorry"})
    return {"appeal_id": (await app.do("GET", f"/guilds/{app.guild}/appeals"))[0]["id"]}


async def a_webhook(app: RoleMatrixEnv) -> dict[str, Any]:
    """Return the guild's first webhook, which is new if the last call deleted it."""
    known = await app.do("GET", f"/guilds/{app.guild}/webhooks")
    created = next((item for item in known if "token" in item), None)
    if created is None:
        created = await app.do("POST", f"/channels/{await app.channel()}/webhooks", name="hook")
    token = {"webhook_id": created["id"], "webhook_token": created["token"]}
    return {**token, "channel_id": created["channel_id"]}


FEED = {"url": "https://feed.invalid/rss"}
"""Link previews are off, so nothing requests it."""

_FEED_NUMBERS = count()


async def a_feed(app: RoleMatrixEnv) -> dict[str, Any]:
    url = f"https://feed.invalid/{next(_FEED_NUMBERS)}"  # A channel has each feed once.
    created = await app.do("POST", f"/channels/{await app.channel()}/feeds", url=url)
    return {"webhook_id": created["id"], "channel_id": created["channel_id"]}


async def a_webhook_message(app: RoleMatrixEnv) -> dict[str, Any]:
    at = await a_webhook(app)
    path = "/webhooks/{webhook_id}/{webhook_token}?wait=true".format(**at)
    return {**at, "message_id": (await app.do("POST", path, content="x"))["id"]}


def by_token(code: int) -> dict[str, int]:
    """Return the codes of an operation with a token in its path, which needs no account."""
    return dict.fromkeys(ROLES, code)


async def a_reaction(app: RoleMatrixEnv) -> dict[str, Any]:
    return {**await a_message(app), "emoji_name": "👍", "user_id": app.victim.id}


async def a_role_offer(app: RoleMatrixEnv) -> dict[str, Any]:
    role_id = await app.role()
    options = [{"role_id": role_id, "emoji": {"name": "👍"}}]
    return {**await a_message(app), "json": {"style": "reactions", "options": options}}


async def a_role_menu(app: RoleMatrixEnv) -> dict[str, Any]:
    at = await a_role_offer(app)
    path = f"/channels/{at['channel_id']}/messages/{at['message_id']}/role-menu"
    await app.do("PUT", path, **at["json"])
    return {"message_id": at["message_id"]}


async def many_messages(app: RoleMatrixEnv) -> dict[str, Any]:
    at = await a_message(app)
    return {**at, "json": {"messages": [at["message_id"], at["message_id"] + 1]}}


async def a_move(app: RoleMatrixEnv) -> dict[str, Any]:
    at = await a_message(app)
    allowed = P.READ_MESSAGE_HISTORY | P.SEND_MESSAGES | P.CREATE_PUBLIC_THREADS
    path = f"/channels/{at['channel_id']}/permissions/{app.guild}"
    await app.do("PUT", path, type=0, allow=allowed, deny=0)
    body = {"messages": [at["message_id"]], "channel_id": at["channel_id"], "name": "Aside"}
    return {**at, "json": body}


async def a_voice(app: RoleMatrixEnv) -> dict[str, Any]:
    return {"channel_id": await app.channel(type=2)}


async def a_guest_link(app: RoleMatrixEnv) -> dict[str, Any]:
    link = await app.do("POST", f"/channels/{await app.channel(type=2)}/invites", flags=1)
    return {"code": link["code"]}


async def a_knock(app: RoleMatrixEnv) -> dict[str, Any]:
    return await a_voice(app) | {"knock": "0"}


KNOCK = {"key": "k" * 22, "name": "Gus"}
SERIES = {
    "name": "Talk",
    "entity_type": 3,
    "entity_metadata": {"location": "Park"},
    "scheduled_start_time": "2070-01-01T10:00:00Z",
    "scheduled_end_time": "2070-01-01T11:00:00Z",
    "recurrence_rule": {"start": "2070-01-01T10:00:00Z", "frequency": 3},
}
SKIPPED = {"original_scheduled_start_time": "2070-01-02T10:00:00Z", "is_canceled": True}


async def an_event(app: RoleMatrixEnv) -> dict[str, Any]:
    """Return a new series that the owner attends, in place of all earlier events."""
    path = f"/guilds/{app.guild}/scheduled-events"
    for item in await app.do("GET", path):
        await app.do("DELETE", f"{path}/{item['id']}")
    created = await app.do("POST", path, **SERIES)
    await app.do("PUT", f"{path}/{created['id']}/users/@me")
    return {"guild_scheduled_event_id": created["id"]}


async def a_calendar(app: RoleMatrixEnv) -> dict[str, Any]:
    await an_event(app)
    address = await app.do("PUT", "/users/@me/calendar")
    return {"calendar_token": address["path"].split("/")[-2]}


async def an_exception(app: RoleMatrixEnv) -> dict[str, Any]:
    at = await an_event(app)
    path = OPERATIONS["create_guild_scheduled_event_exception"].path
    created = await app.do("POST", path.format(guild_id=app.guild, **at), **SKIPPED)
    names = ("exception_id", "guild_scheduled_event_exception_id")
    return at | dict.fromkeys(names, created["event_exception_id"])


async def no_template(app: RoleMatrixEnv) -> dict[str, Any]:
    for item in await app.do("GET", f"/guilds/{app.guild}/templates"):
        await app.do("DELETE", f"/guilds/{app.guild}/templates/{item['code']}")
    return {}


async def a_template_for_all(app: RoleMatrixEnv) -> dict[str, Any]:
    """Return a template, after the bot has left the guilds of other rows: it may have only ten."""
    bot = app.people["bot"]
    for guild in (await bot.get("/users/@me/guilds")).body:
        if int(guild["id"]) != app.guild:
            await bot.delete(f"/users/@me/guilds/{guild['id']}")
    return await a_template(app)


async def a_template(app: RoleMatrixEnv) -> dict[str, Any]:
    path = f"/guilds/{app.guild}/templates"
    known = await app.do("GET", path) or [await app.do("POST", path, name="House")]
    return {"code": known[0]["code"]}


async def a_widget(app: RoleMatrixEnv) -> dict[str, Any]:
    await app.do("PATCH", f"/guilds/{app.guild}/widget", enabled=True, channel_id=app.text)
    return {}


async def a_stage_to_open(app: RoleMatrixEnv) -> dict[str, Any]:
    return {"json": {"channel_id": await app.channel(type=13), "topic": "x"}}


async def a_stage(app: RoleMatrixEnv) -> dict[str, Any]:
    channel = await app.channel(type=13)
    await app.do("POST", "/stage-instances", channel_id=channel, topic="x")
    return {"channel_id": channel}


async def no_upload(app: RoleMatrixEnv) -> dict[str, Any]:
    return {"upload_filename": "x"}


async def no_way_in(app: RoleMatrixEnv) -> dict[str, Any]:
    return {"passkey_id": 1, "identity_id": 1}


async def a_link(app: RoleMatrixEnv) -> dict[str, Any]:
    bot = app.people["bot"].id
    return {"query": {"client_id": bot, "scope": "bot"}, "application_id": bot, "user_id": bot}


async def an_answer(app: RoleMatrixEnv) -> dict[str, Any]:
    return {**await a_link(app), "json": {"authorize": True, "guild_id": app.guild}}


async def an_integration(app: RoleMatrixEnv) -> dict[str, Any]:
    wish = {"username": f"added{next(_claimers)}", "owner": "owner"}
    id = app.server.admin_call("create_bot", wish)["application_id"]
    path = f"/oauth2/authorize?client_id={id}&scope=bot"
    await app.do("POST", path, authorize=True, guild_id=app.guild)
    return {"integration_id": id}


NO_MANAGER = {"stranger": 50001} | dict.fromkeys(("member", "below", "above", "blind"), 50013)
NO_CARD = {"key": "x", "recipient": "x", "previous": None, "keyring": "eA==", "contacts": "eA=="}
NO_LOGIN_CODE = {"code": "x", "secret": "x" * 32}
NO_PASSKEY = {"ticket": "x", "credential": "{}"}
NO_VISIT = {"ticket": "x", "provider": "x", "code": "x", "state": "x"}
IMAGE = data_uri(still())
SOUND = {"name": "honk", "sound": data_uri(mp3())}
SEND, READ = P.SEND_MESSAGES, P.READ_MESSAGE_HISTORY
STAGE = P.MANAGE_CHANNELS | P.MUTE_MEMBERS | P.MOVE_MEMBERS | P.CONNECT

RETENTION = {"message_days": 30, "file_days": None}

REST: dict[str, Row] = {
    "login": Row(dict.fromkeys(ROLES, 200), body={"login": "victim", "password": PASSWORD}),
    "logout": Row(PEOPLE),
    "get_registration": Row(dict.fromkeys(ROLES, 200)),
    "register": Row(dict.fromkeys(ROLES, 200), prepare=a_claim),
    "check_reset_link": Row(dict.fromkeys(ROLES, 200), body={"token": "x"}),
    "check_claim_link": Row(dict.fromkeys(ROLES, 200), body={"claim": "x"}),
    "login_with_totp": Row(dict.fromkeys(ROLES, 60011), body={"ticket": "x", "code": "123456"}),
    "login_with_backup_code": Row(
        dict.fromkeys(ROLES, 60011), body={"ticket": "x", "code": "123456"}
    ),
    "start_passkey_login": Row(dict.fromkeys(ROLES, 200)),
    "start_passkey_autofill": Row(dict.fromkeys(ROLES, 200)),
    "login_with_passkey": Row(dict.fromkeys(ROLES, 50035), body=NO_PASSKEY),
    "start_passkey_signup": Row(dict.fromkeys(ROLES, 50020), body={"username": "xy", "claim": "x"}),
    "register_with_passkey": Row(
        dict.fromkeys(ROLES, 50020), body=NO_PASSKEY | {"name": "x", "claim": "x"}
    ),
    "create_recovery_key": Row(people(50035), body={"password": "x"}),
    "secure_my_account": Row(people(50035), body={"password": "x"}),
    "review_my_account": Row(people(200)),
    "remove_review_item": Row(people(50035), body={"password": "x", "type": "friend", "id": "1"}),
    "get_security_history": Row(people(200)),
    "create_login_code": Row(people(50035), body={"password": "x"}),
    "get_login_code": Row(people(200)),
    "approve_login_code": Row(people(990053), body={"number": "123"}),
    "delete_login_code": Row(people(204)),
    "check_login_code": Row(dict.fromkeys(ROLES, 990053), body=NO_LOGIN_CODE),
    "claim_login_code": Row(dict.fromkeys(ROLES, 990053), body=NO_LOGIN_CODE),
    "login_with_code": Row(dict.fromkeys(ROLES, 990053), body={"ticket": "x"}),
    "get_dm_keys": Row(people(200)),
    "publish_dm_card": Row(people(50035), body=NO_CARD | {"password": "x"}),
    "save_dm_key_file": Row(people(50035), body={"data": "eA==", "proof": "x"}, prepare=a_keyring),
    "get_dm_card": Row(people(200), prepare=somebody),
    "list_passkeys": Row(people(200)),
    "get_passkey_signals": Row(people(200)),
    "check_passkey": Row(dict.fromkeys(ROLES, 200), body={"credential": "x"}),
    "create_passkey": Row(people(50035), body={}),
    "update_passkey": Row(people(404), body={"name": "x"}, prepare=no_way_in),
    "delete_passkey": Row(people(404), body={"password": "x"}, prepare=no_way_in),
    "start_sso_login": Row(dict.fromkeys(ROLES, 50035), body={"provider": "x"}),
    "login_with_sso": Row(dict.fromkeys(ROLES, 50035), body=NO_VISIT),
    "register_with_sso": Row(dict.fromkeys(ROLES, 50035), body={"ticket": "x", "username": "xy"}),
    "start_my_sso": Row(people(50035), body={"provider": "x", "purpose": "proof"}),
    "link_identity": Row(people(50035), body=NO_VISIT),
    "unlink_identity": Row(people(404), body={"password": "x"}, prepare=no_way_in),
    "get_ways_in": Row(people(200)),
    "start_passkey_proof": Row(people(200)),
    "prove_with_passkey": Row(people(50035), body=NO_PASSKEY),
    "prove_with_sso": Row(people(50035), body=NO_VISIT),
    "convert_image": Row(people(200), body={"image": data_uri(still()), "size": 16}),
    "draw_totp_secret": Row(people(200), body={"secret": "A" * 32}),
    "forgot_password": Row(dict.fromkeys(ROLES, 40006), body={"login": "victim"}),
    "verify_email": Row(dict.fromkeys(ROLES, 50020), body={"token": "x"}),
    "resend_verification": Row(people(40006)),
    "reset_password": Row(dict.fromkeys(ROLES, 50020), body={"token": "x", "password": PASSWORD}),
    "list_relationships": Row(people(200)),
    "create_relationship": Row(people(204), body={}, prepare=somebody),
    "send_friend_request": Row(people(204), body={"username": "victim"}),
    "update_relationship": Row(people(80006), body={"nickname": "x"}, prepare=somebody),
    "delete_relationship": Row(people(204), prepare=somebody),
    "list_notes": Row(people(200)),
    "get_note": Row(people(10013), prepare=somebody),
    "update_note": Row(people(204), body={"note": "x"}, prepare=somebody),
    "list_devices": Row(people(200)),
    "register_device": Row(people(204), body={"provider": "gcm", "token": "x"}),
    "unregister_device": Row(people(204), body={"provider": "gcm", "token": "x"}),
    "notify_my_devices": Row(people(200)),
    "get_user_settings": Row(people(200)),
    "update_user_settings": Row(people(200), body={"theme": "light"}),
    "add_favorite_channel": Row(people(204), prepare=a_channel),
    "delete_favorite_channel": Row(people(204), prepare=a_channel),
    "get_proto_settings": Row(people(200), prepare=a_kind),
    "update_proto_settings": Row(people(200), body={"settings": "AA=="}, prepare=a_kind),
    "update_notification_settings": Row(people(200), body={"muted": True}, prepare=of_dms),
    "update_all_notification_settings": Row(people(200), body={"guilds": {}}),
    "get_notification_preferences": Row(people(200)),
    "update_notification_preferences": Row(people(200), body={"delay_s": 0}),
    "list_notification_decisions": Row(people(200)),
    "list_hidden_unread_states": Row(people(200)),
    "ack_bulk": Row(people(204), body={"read_states": []}),
    "list_voice_remotes": Row(people(200)),
    "create_voice_remote_code": Row(people(200), body={}),
    "pair_voice_remote": Row(dict.fromkeys(ROLES, 990051), body={"code": "x", "name": "PC"}),
    "delete_voice_remote": Row(people(990050), prepare=an_unknown_remote),
    "send_voice_remote_signal": Row(
        dict.fromkeys(ROLES, 990050), body={"token": "x", "action": "press"}
    ),
    "set_voice_remote_activity": Row(dict.fromkeys(ROLES, 990050), body={"token": "x"}),
    "get_voice_remote_status": Row(dict.fromkeys(ROLES, 990050), body={"token": "x"}),
    "update_voice_remote_status": Row(
        people(204), body={"in_call": True, "self_mute": False, "self_deaf": False}
    ),
    "list_auth_sessions": Row(people(200)),
    "check_ended_session": Row(dict.fromkeys(ROLES, 200), body={"token": "x"}),
    "logout_auth_sessions": Row(people(50035), body={"session_id_hashes": ["x"]}),
    "enable_totp": Row(people(50035), body={"password": "not this"}),
    "disable_totp": Row(people(60002), body={"code": "123456"}),
    "regenerate_backup_codes": Row(people(50035), body={"password": "not this"}),
    "set_guild_mfa_level": Row(in_guild(50013) | {"owner": 60003}, body={"level": 1}),
    "disable_my_account": Row(people(50035), body={"password": "not this"}),
    "delete_my_account": Row(people(50035), body={"password": "not this"}),
    "get_harvest": Row(people(204)),
    "download_harvest": Row(people(404), prepare=a_harvest),
    "create_harvest": Row(people(200)),
    "update_my_user": Row(people(200), body={"global_name": "Somebody"}),
    "update_my_profile": Row(people(200), body={"pronouns": "they"}),
    "get_user_profile": Row(people(200) | {"stranger": 50001}, prepare=a_member),
    "get_gateway": Row(dict.fromkeys(ROLES, 200)),
    "check_voice": Row(dict.fromkeys(ROLES, 200)),
    "get_bot_gateway": Row(BOTS),
    "get_my_user": Row(signed_in(200)),
    "get_user": Row(signed_in(200), prepare=somebody),
    "list_my_guilds": Row(signed_in(200)),
    "get_my_application": Row(BOTS),
    "get_my_oauth2_application": Row(BOTS),
    "list_application_commands": Row(of_bot(200), prepare=a_command),
    "get_application_command": Row(of_bot(200), prepare=a_command),
    "create_application_command": Row(of_bot(200), body=ROLL, prepare=a_command),
    "bulk_set_application_commands": Row(of_bot(200), prepare=all_commands),
    "update_application_command": Row(of_bot(200), body={"nsfw": True}, prepare=a_command),
    "delete_application_command": Row(of_bot(204), prepare=a_command),
    "list_guild_application_commands": Row(of_bot(200), prepare=a_guild_command),
    "get_guild_application_command": Row(of_bot(200), prepare=a_guild_command),
    "create_guild_application_command": Row(
        of_bot(200) | {"owner": 201}, body={"name": "Hug", "type": 2}, prepare=a_guild_command
    ),
    "bulk_set_guild_application_commands": Row(of_bot(200), prepare=all_commands),
    "update_guild_application_command": Row(of_bot(200), body=ROLL, prepare=a_guild_command),
    "delete_guild_application_command": Row(of_bot(204), prepare=a_guild_command),
    "list_guild_application_command_permissions": Row(
        in_guild(200) | {"bot": 200}, P.MANAGE_GUILD, prepare=a_limited_command
    ),
    "get_guild_application_command_permissions": Row(
        in_guild(200) | {"bot": 200}, P.MANAGE_GUILD, prepare=a_limited_command
    ),
    "set_guild_application_command_permissions": Row(
        in_guild(200) | {"bot": 20001}, P.MANAGE_GUILD | P.MANAGE_ROLES, {}, a_limited_command
    ),
    "get_guild_command_index": Row(in_guild(200, 200)),
    "get_dm_command_index": Row(in_channel(50024, 50024), prepare=a_channel),
    "update_my_application": Row(BOTS, body={"description": "Hi", "icon": data_uri(still())}),
    "get_application": Row(of_bot(200), prepare=a_bot),
    "update_application": Row(
        of_bot(200), body={"install_params": {"scopes": ["bot"]}}, prepare=a_bot
    ),
    "list_applications": Row(signed_in(200) | {"bot": 20001}),
    "get_application_allowance": Row(signed_in(200) | {"bot": 20001}),
    "create_application": Row(signed_in(201) | {"bot": 20001}, prepare=a_new_name),
    "update_application_bot": Row(of_bot(200) | {"bot": 20001}, body={}, prepare=a_bot),
    "reset_application_secret": Row(of_bot(200) | {"bot": 20001}, 0, {"password": PASSWORD}, a_bot),
    "reset_application_token": Row(
        of_bot(200) | {"bot": 50001}, 0, {"password": PASSWORD}, an_application
    ),
    "delete_application": Row(
        of_bot(204) | {"bot": 50001}, 0, {"password": PASSWORD}, an_application
    ),
    "get_bot_status": Row(of_bot(200), prepare=a_bot),
    "get_request_log": Row(of_bot(200), prepare=a_bot),
    "clear_request_log": Row(of_bot(204), prepare=a_bot),
    "create_application_emoji": Row(of_bot(201), prepare=a_new_name),
    "list_application_emojis": Row(of_bot(200), prepare=a_bot),
    "get_application_emoji": Row(of_bot(200), prepare=an_application_emoji),
    "update_application_emoji": Row(of_bot(200), body={}, prepare=an_application_emoji),
    "delete_application_emoji": Row(of_bot(204), prepare=an_application_emoji),
    "get_soundboard_default_sounds": Row(signed_in(200)),
    "list_guild_soundboard_sounds": Row(in_guild(200, 200)),
    "get_guild_soundboard_sound": Row(in_guild(200, 200), prepare=a_sound),
    "create_guild_soundboard_sound": Row(in_guild(201), P.CREATE_GUILD_EXPRESSIONS, SOUND),
    "update_guild_soundboard_sound": Row(in_guild(200), P.MANAGE_GUILD_EXPRESSIONS, {}, a_sound),
    "delete_guild_soundboard_sound": Row(in_guild(204), P.MANAGE_GUILD_EXPRESSIONS, None, a_sound),
    "send_soundboard_sound": Row(
        in_channel(50168), P.CONNECT | P.SPEAK | P.USE_SOUNDBOARD, {"sound_id": 1}, a_voice
    ),
    "create_poll_vote": Row(in_channel(204), READ, {"answer_ids": [1]}, a_poll),
    "get_answer_voters": Row(in_channel(200), READ, prepare=a_poll),
    "list_poll_non_voters": Row(in_channel(200), READ, prepare=a_poll),
    "poll_expire": Row(in_channel(50005, 50005) | {"owner": 200}, prepare=a_poll),
    "follow_channel": Row(in_channel(200), P.MANAGE_WEBHOOKS, prepare=news_to_follow),
    "list_channel_followers": Row(in_channel(200), P.MANAGE_WEBHOOKS, prepare=a_follower),
    "delete_channel_follower": Row(in_channel(204), P.MANAGE_WEBHOOKS, prepare=a_follower),
    "get_my_verification": Row(in_guild(200, 200)),
    "crosspost_message": Row(in_channel(200), SEND | P.MANAGE_MESSAGES, prepare=some_news),
    "list_sticker_packs": Row(signed_in(200)),
    # This server has no packs. test_sticker_packs.py compares a pack with the schema.
    "get_sticker_pack": Row(signed_in(10061), prepare=no_pack),
    "list_voice_regions": Row(signed_in(200)),
    "list_guild_voice_regions": Row(in_guild(200, 200)),
    "get_guild": Row(in_guild(200, 200)),
    "get_guild_preview": Row(in_guild(200, 200) | {"stranger": 10004}),
    "list_guild_channels": Row(in_guild(200, 200)),
    "create_guild_channel": Row(in_guild(201), P.MANAGE_CHANNELS, {"name": "made"}),
    "create_dm": Row(signed_in(200), prepare=a_dm),
    "list_private_channels": Row(signed_in(200)),
    "add_group_dm_user": Row(in_channel(50024, 50024), body={}, prepare=a_recipient),
    "delete_group_dm_user": Row(in_channel(50024, 50024), prepare=a_recipient),
    "get_channel": Row(in_channel(200, 200), prepare=a_channel),
    "update_channel": Row(in_channel(200), P.MANAGE_CHANNELS, {"topic": "x"}, a_channel),
    "delete_channel": Row(in_channel(200), P.MANAGE_CHANNELS, prepare=a_channel),
    "set_channel_permission_overwrite": Row(
        in_channel(204), P.MANAGE_ROLES, {"type": 0, "deny": "1024"}, an_overwrite
    ),
    "delete_channel_permission_overwrite": Row(
        in_channel(204), P.MANAGE_ROLES, prepare=an_overwrite
    ),
    "trigger_typing_indicator": Row(in_channel(204), SEND, prepare=a_channel),
    "create_message": Row(in_channel(200), SEND, {"content": "x"}, a_channel),
    "create_attachments": Row(
        in_channel(200),
        SEND | P.ATTACH_FILES,
        {"files": [{"filename": "a.txt", "file_size": 5}]},
        a_channel,
    ),
    "delete_attachment": Row(dict.fromkeys(ROLES, 404) | {"anonymous": 401}, prepare=no_upload),
    "refresh_attachment_urls": Row(
        dict.fromkeys(ROLES, 200) | {"anonymous": 401}, body={"attachment_urls": ["x"]}
    ),
    "list_messages": Row(in_channel(200, 200), READ, prepare=a_message),
    "count_messages": Row(in_channel(200), READ, prepare=a_message),
    "get_message": Row(in_channel(200), READ, prepare=a_message),
    "update_message": Row(in_channel(200), P.MANAGE_MESSAGES, {"flags": 4}, a_message),
    "delete_message": Row(in_channel(204), P.MANAGE_MESSAGES, prepare=a_message),
    "move_messages": Row(in_channel(200), P.MANAGE_MESSAGES, prepare=a_move),
    "get_moved_message": Row(in_guild(200, 200), prepare=a_message),
    "put_page": Row(in_channel(200) | {"bot": 20001}, P.MANAGE_MESSAGES, {"role_ids": []}, a_page),
    "delete_page": Row(in_channel(50005, 50005) | {"owner": 200, "bot": 20001}, prepare=a_page),
    "list_page_versions": Row(in_channel(200), READ, prepare=a_page),
    "delete_page_version": Row(in_channel(204) | {"bot": 20001}, P.MANAGE_MESSAGES, prepare=a_page),
    "list_pages": Row(in_guild(200, 200) | {"bot": 20001}),
    "bulk_delete_messages": Row(in_channel(204), P.MANAGE_MESSAGES, prepare=many_messages),
    "add_my_message_reaction": Row(in_channel(204), READ | P.ADD_REACTIONS, prepare=a_reaction),
    "delete_my_message_reaction": Row(in_channel(204, 204), prepare=a_reaction),
    "delete_user_message_reaction": Row(in_channel(204), P.MANAGE_MESSAGES, prepare=a_reaction),
    "list_message_reactions_by_emoji": Row(in_channel(200), READ, prepare=a_reaction),
    "delete_all_message_reactions": Row(in_channel(204), P.MANAGE_MESSAGES, prepare=a_reaction),
    "delete_all_message_reactions_by_emoji": Row(
        in_channel(204), P.MANAGE_MESSAGES, prepare=a_reaction
    ),
    "list_pins": Row(in_channel(200, 200), READ, prepare=a_message),
    "create_pin": Row(in_channel(204), P.PIN_MESSAGES, prepare=a_message),
    "delete_pin": Row(in_channel(204), P.PIN_MESSAGES, prepare=a_message),
    "create_thread": Row(in_channel(201), P.CREATE_PRIVATE_THREADS, {"name": "x"}, a_channel),
    "create_thread_from_message": Row(
        in_channel(201), P.CREATE_PUBLIC_THREADS | READ, {"name": "x"}, a_message
    ),
    "get_active_guild_threads": Row(in_guild(200, 200)),
    "list_public_archived_threads": Row(in_channel(200), READ, prepare=a_channel),
    "list_private_archived_threads": Row(in_channel(200), READ | P.MANAGE_THREADS, None, a_channel),
    "list_my_private_archived_threads": Row(in_channel(200), READ, prepare=a_channel),
    "thread_search": Row(in_channel(200), READ, prepare=a_channel),
    "get_post_answer": Row(in_channel(200), READ, prepare=a_solved_post),
    "set_post_answer": Row(in_channel(200), READ | P.MANAGE_THREADS, prepare=a_question),
    "delete_post_answer": Row(in_channel(200), P.MANAGE_THREADS, prepare=a_solved_post),
    "list_thread_members": Row(in_channel(200, 200), 0, None, a_thread, {"with_member": "true"}),
    "get_thread_member": Row(in_channel(200, 200), prepare=a_thread),
    "join_thread": Row(in_channel(204, 204), prepare=a_thread),
    "leave_thread": Row(in_channel(204, 204), prepare=a_thread),
    "add_thread_member": Row(in_channel(204), P.SEND_MESSAGES_IN_THREADS, prepare=a_thread),
    "delete_thread_member": Row(in_channel(204), P.MANAGE_THREADS, prepare=a_thread),
    "deprecated_list_pins": Row(in_channel(200, 200), READ, prepare=a_message),
    "deprecated_create_pin": Row(in_channel(204), P.PIN_MESSAGES, prepare=a_message),
    "deprecated_delete_pin": Row(in_channel(204), P.PIN_MESSAGES, prepare=a_message),
    "list_recent_mentions": Row(people(200)),
    "list_contact_presences": Row(people(200)),
    "delete_recent_mention": Row(people(10008), prepare=a_message),
    "restore_recent_mention": Row(people(10008), prepare=a_message),
    "list_message_previews": Row(people(200), body={"channels": []}),
    "get_server_config": Row(people(200)),
    "search_gifs": Row(people(990201)),
    "list_my_gifs": Row(people(200)),
    "add_favorite_gif": Row(people(204), body=GIF),
    "delete_favorite_gif": Row(people(204), prepare=a_gif_key),
    "add_recent_gif": Row(people(204), body=GIF),
    "clear_recent_gifs": Row(people(204)),
    "create_gif_upload": Row(in_channel(990206), SEND | P.ATTACH_FILES, {"src": ""}, a_channel),
    "list_saved_messages": Row(people(200)),
    "save_message": Row(in_channel(200) | {"bot": 20001}, READ, {}, a_message),
    "list_characters": Row(people(200)),
    "create_character": Row(people(200), body={"name": "Mira"}),
    "update_character": Row(people(404), body={"name": "Mira"}, prepare=no_character),
    "delete_character": Row(people(404), prepare=no_character),
    "download_character_avatar": Row(people(404), body={"url": ""}, prepare=no_character),
    "import_characters": Row(people(200), body={"file": '{"tuppers": [{"name": "Mira"}]}'}),
    "list_scheduled_messages": Row(people(200)),
    "schedule_message": Row(
        in_channel(200) | {"bot": 20001}, P.SEND_MESSAGES, prepare=a_text_for_later
    ),
    "update_scheduled_message": Row(
        people(10008), body={"content": "later"}, prepare=nothing_scheduled
    ),
    "delete_scheduled_message": Row(people(10008), prepare=nothing_scheduled),
    "delete_saved_message": Row(people(10008), prepare=a_message),
    "ack_message": Row(in_channel(200, 200) | {"bot": 20001}, prepare=a_message),
    "delete_ack": Row(in_channel(204, 204) | {"bot": 20001}, prepare=a_channel),
    "get_mention_count": Row(in_channel(200, 200) | {"bot": 20001}, prepare=a_channel),
    "ack_pins": Row(in_channel(204, 204) | {"bot": 20001}, prepare=a_channel),
    "get_unread_state": Row(in_channel(200, 200) | {"bot": 20001}, prepare=a_channel),
    "list_unread_states": Row(in_guild(200, 200) | {"bot": 20001}),
    "ack_guild": Row(in_guild(204, 204) | {"bot": 20001}),
    "list_guild_roles": Row(in_guild(200, 200)),
    "get_guild_role": Row(in_guild(200, 200), prepare=a_target),
    "create_guild_role": Row(in_guild(200), P.MANAGE_ROLES, {"permissions": "0"}),
    "update_guild_role": Row(in_guild(200, below=50013), P.MANAGE_ROLES, {"name": "y"}, a_target),
    "delete_guild_role": Row(in_guild(204, below=50013), P.MANAGE_ROLES, prepare=a_free_target),
    "add_guild_member_role": Row(in_guild(204, below=50013), P.MANAGE_ROLES, prepare=a_target),
    "delete_guild_member_role": Row(in_guild(204, below=50013), P.MANAGE_ROLES, prepare=a_target),
    "get_guild_member": Row(in_guild(200, 200), prepare=a_target),
    "update_guild_member": Row(
        in_guild(200, below=50013), P.MANAGE_NICKNAMES, {"nick": "y"}, a_target
    ),
    "delete_guild_member": Row(in_guild(204, below=50013), P.KICK_MEMBERS, prepare=a_target),
    "update_guild": Row(in_guild(200), P.MANAGE_GUILD, {"description": "x"}),
    "create_my_guild": Row(signed_in(201), body={"name": "Made"}),
    "delete_guild": Row(in_guild(50013) | {"owner": 50035}, prepare=a_guild_of_all),
    "list_my_former_guilds": Row(signed_in(200)),
    "restore_my_former_guild": Row(signed_in(10004) | {"owner": 204}),
    "erase_my_former_guild": Row(signed_in(10004)),
    "create_guild_export": Row(OWNER | {"owner": 50035}, body={"password": "not this"}),
    "get_guild_export": Row(OWNER | {"owner": 204}),
    "download_guild_export": Row(dict.fromkeys(ROLES, 404), prepare=a_ticket),
    "delete_guild_by_post": Row(in_guild(50013) | {"owner": 50035}, prepare=a_guild_of_all),
    "leave_guild": Row(in_guild(204, 204) | {"owner": 50055}, prepare=a_guild_of_all),
    "get_my_guild_member": Row(in_guild(200, 200)),
    "update_my_guild_member": Row(in_guild(200), P.CHANGE_NICKNAME, {"nick": "me"}),
    "update_my_nick": Row(in_guild(200), P.CHANGE_NICKNAME, {"nick": "myself"}),
    "list_guild_members": Row(in_guild(200, 200)),
    "search_guild_members": Row(in_guild(200, 200), query={"query": "v"}),
    "add_guild_member": Row(
        in_guild(20002), P.CREATE_INSTANT_INVITE, {"access_token": "x"}, somebody
    ),
    "get_oauth2_request": Row(people(50035) | {"owner": 200}, prepare=a_link),
    "answer_oauth2_request": Row(people(50035) | {"owner": 200, **NO_MANAGER}, prepare=an_answer),
    "create_oauth2_token": Row(dict.fromkeys(ROLES, 401), body={"client_id": "1"}),
    "revoke_oauth2_token": Row(dict.fromkeys(ROLES, 401), body={"client_id": "1"}),
    "get_my_oauth2_authorization": Row(signed_in(50025)),
    "get_openid_connect_userinfo": Row(signed_in(50025)),
    "get_public_keys": Row(dict.fromkeys(ROLES, 200)),
    "list_my_authorizations": Row(people(200)),
    "delete_my_authorization": Row(people(10002), prepare=a_link),
    "list_guild_integrations": Row(in_guild(200), P.MANAGE_GUILD),
    "delete_guild_integration": Row(in_guild(204), P.MANAGE_GUILD, prepare=an_integration),
    "list_guild_bots": Row(in_guild(200), P.MANAGE_GUILD),
    "get_guild_bot": Row(in_guild(200, 200), prepare=a_link),
    "take_over_guild_bot": Row(in_guild(204), P.MANAGE_GUILD, prepare=a_link),
    "list_guild_bans": Row(in_guild(200), P.BAN_MEMBERS, prepare=a_ban),
    "get_guild_ban": Row(in_guild(200), P.BAN_MEMBERS, prepare=a_ban),
    "ban_user_from_guild": Row(in_guild(204, below=50013), P.BAN_MEMBERS, prepare=a_free_member),
    "unban_user_from_guild": Row(in_guild(204), P.BAN_MEMBERS, prepare=a_ban),
    "bulk_ban_users_from_guild": Row(
        in_guild(200), P.BAN_MEMBERS | P.MANAGE_GUILD, prepare=an_unban
    ),
    "find_guild_members": Row(in_guild(200), P.KICK_MEMBERS, query={"query": "vic"}),
    "act_on_guild_members": Row(in_guild(200), P.KICK_MEMBERS, {"action": "kick", "user_ids": [1]}),
    "get_guild_person": Row(in_guild(200), P.MODERATE_MEMBERS, prepare=a_member),
    "create_moderator_note": Row(in_guild(201), P.BAN_MEMBERS, {"content": "x"}, a_member),
    "delete_moderator_note": Row(
        in_guild(50013) | {"owner": 204}, P.BAN_MEMBERS, prepare=a_moderator_note
    ),
    "preview_prune_guild": Row(in_guild(200), P.KICK_MEMBERS | P.MANAGE_GUILD),
    "list_prunable_members": Row(in_guild(200), P.KICK_MEMBERS | P.MANAGE_GUILD),
    "prune_guild": Row(in_guild(200), P.KICK_MEMBERS | P.MANAGE_GUILD, {"days": 30}),
    "view_guild_as": Row(in_guild(200, 200)),
    "explain_channel_permission": Row(in_channel(200, 200), prepare=a_member_in_a_channel),
    "get_guild_member_permissions": Row(in_guild(200, 200), prepare=a_target),
    "get_guild_role_permissions": Row(in_guild(200, 200), prepare=a_target),
    "get_channel_member_permissions": Row(in_channel(200, 200), prepare=a_member_in_a_channel),
    "get_channel_role_permissions": Row(in_channel(200, 200), prepare=a_role_in_a_channel),
    "dry_run_permissions": Row(in_guild(200, below=50013), P.MANAGE_ROLES, prepare=a_dry_run),
    "create_channel_invite": Row(in_channel(200), P.CREATE_INSTANT_INVITE, {}, a_channel),
    "list_channel_invites": Row(in_channel(200), P.MANAGE_CHANNELS, prepare=an_invite),
    "list_guild_invites": Row(in_guild(200), P.MANAGE_GUILD),
    "invite_resolve": Row(dict.fromkeys(ROLES, 200), prepare=an_invite),
    "invite_revoke": Row(in_guild(200) | {"blind": 50013}, P.MANAGE_CHANNELS, prepare=an_invite),
    "accept_invite": Row(signed_in(200) | {"bot": 20001}, prepare=an_invite_elsewhere),
    "get_invite_target_users": Row(
        in_guild(200) | {"blind": 50001}, P.MANAGE_GUILD, prepare=a_targeted_invite
    ),
    "get_invite_target_users_job_status": Row(
        in_guild(200) | {"blind": 50001}, P.MANAGE_GUILD, prepare=a_targeted_invite
    ),
    "update_invite_target_users": Row(
        in_guild(50035) | {"blind": 50001}, P.MANAGE_GUILD, {}, an_invite
    ),
    "add_invite_target_user": Row(
        in_guild(204) | {"blind": 50001}, P.MANAGE_GUILD, prepare=an_invite_target
    ),
    "remove_invite_target_user": Row(
        in_guild(204) | {"blind": 50001}, P.MANAGE_GUILD, prepare=an_invite_target
    ),
    "bulk_add_invite_target_users": Row(
        in_guild(204) | {"blind": 50001}, P.MANAGE_GUILD, prepare=some_invite_targets
    ),
    "bulk_remove_invite_target_users": Row(
        in_guild(204) | {"blind": 50001}, P.MANAGE_GUILD, prepare=some_invite_targets
    ),
    "get_guild_vanity_url": Row(in_guild(200), P.MANAGE_GUILD),
    "update_guild_vanity_url": Row(in_guild(200), P.MANAGE_GUILD, {"code": None}),
    "update_guild_incident_actions": Row(in_guild(200), P.MANAGE_GUILD, {}),
    "get_guild_retention": Row(in_guild(200, 200)),
    "get_pending_retention": Row(in_guild(200), P.ADMINISTRATOR),
    "preview_guild_retention": Row(in_guild(200), P.ADMINISTRATOR, RETENTION),
    "set_guild_retention": Row(in_guild(204), P.ADMINISTRATOR, RETENTION),
    "set_channel_archive": Row(
        in_guild(204) | {"blind": 50001},
        P.MANAGE_GUILD | P.MANAGE_CHANNELS,
        {"published": False},
        a_channel,
    ),
    "list_archive_consents": Row(people(200)),
    "set_archive_consent": Row(people(204) | {"stranger": 10004}, body={"choice": "none"}),
    "get_channel_retention": Row(in_channel(200, 200), prepare=a_channel),
    "preview_channel_retention": Row(in_guild(200), P.ADMINISTRATOR, RETENTION, a_channel),
    "set_channel_retention": Row(in_guild(204), P.ADMINISTRATOR, RETENTION, a_channel),
    "get_raid_protection": Row(in_guild(200), P.KICK_MEMBERS),
    "update_raid_protection": Row(in_guild(200), P.MANAGE_GUILD, {}),
    "list_moderator_actions": Row(in_guild(200), P.VIEW_AUDIT_LOG, query={"limit": "5"}),
    "undo_moderator_actions": Row(in_guild(200), P.VIEW_AUDIT_LOG, {"user_id": "1"}),
    "undo_my_actions": Row(in_guild(404, 404) | {"owner": 200}, prepare=a_kick),
    "erase_moderator_action": Row(
        in_guild(50013) | {"owner": 204}, P.ADMINISTRATOR, prepare=a_deletion
    ),
    "delete_recent_messages": Row(in_guild(200), P.MANAGE_MESSAGES, {"user_id": "1"}),
    "list_raid_queue": Row(in_guild(200), P.KICK_MEMBERS),
    "decide_raid_queue": Row(in_guild(200), P.KICK_MEMBERS, {"action": "kick"}),
    "get_guild_welcome_screen": Row(in_guild(200, 200)),
    "update_guild_welcome_screen": Row(in_guild(200), P.MANAGE_GUILD, {"description": "Hi"}),
    "get_guild_new_member_welcome": Row(in_guild(204, 204)),
    "put_guild_new_member_welcome": Row(in_guild(200), P.MANAGE_GUILD, {}),
    "get_contact_settings": Row(in_guild(200), P.MANAGE_GUILD, prepare=a_contact_channel),
    "put_contact_settings": Row(
        in_guild(200) | {"blind": 50035}, P.MANAGE_GUILD, prepare=contact_settings
    ),
    "delete_contact_settings": Row(in_guild(204), P.MANAGE_GUILD),
    "contact_moderators": Row(
        in_channel(201), READ, {"name": "x", "content": "x"}, a_contact_channel
    ),
    "get_guild_greeting": Row(in_guild(204), P.MANAGE_GUILD),
    "put_guild_greeting": Row(in_guild(200), P.MANAGE_GUILD, {"text": "Hi"}),
    "delete_guild_greeting": Row(in_guild(204), P.MANAGE_GUILD),
    "get_guilds_onboarding": Row(in_guild(200, 200)),
    "put_guilds_onboarding": Row(in_guild(200), P.MANAGE_GUILD | P.MANAGE_ROLES, {"mode": 1}),
    "list_role_menus": Row(in_guild(200), P.MANAGE_ROLES),
    "put_role_menu": Row(
        in_channel(200), P.MANAGE_ROLES | P.ADD_REACTIONS | READ, prepare=a_role_offer
    ),
    "delete_role_menu": Row(in_guild(204) | {"blind": 10008}, P.MANAGE_ROLES, prepare=a_role_menu),
    "get_auto_role": Row(in_guild(200), P.MANAGE_ROLES),
    "put_auto_role": Row(in_guild(200), P.MANAGE_GUILD | P.MANAGE_ROLES, {"role_id": None}),
    "get_onboarding_responses": Row(in_guild(200, 200) | {"bot": 20001}),
    "put_onboarding_responses": Row(
        in_guild(50035, 50035) | {"bot": 20001}, body={"onboarding_responses": []}
    ),
    "get_member_verification": Row(in_guild(200, 200) | {"stranger": 10004}),
    "update_member_verification": Row(in_guild(200), P.MANAGE_GUILD, {}),
    "list_my_join_requests": Row(people(200)),
    "submit_join_request": Row(people(200) | {"stranger": 10004}, body={"form_fields": []}),
    "delete_my_join_request": Row(in_guild(404, 404) | {"stranger": 10004}),
    "get_guild_join_requests": Row(in_guild(200), P.KICK_MEMBERS),
    "action_guild_join_request": Row(
        in_guild(404), P.KICK_MEMBERS, {"action": "APPROVED"}, no_request
    ),
    "bulk_update_guild_roles": Row(in_guild(200, below=50013), P.MANAGE_ROLES, prepare=an_order),
    "move_guild_role": Row(in_guild(200, below=50013), P.MANAGE_ROLES, prepare=a_role_move),
    "guild_role_member_counts": Row(in_guild(200, 200)),
    "bulk_update_guild_channels": Row(
        in_guild(204) | {"blind": 50013}, P.MANAGE_CHANNELS, prepare=a_place
    ),
    "list_guild_audit_log_entries": Row(in_guild(200), P.VIEW_AUDIT_LOG),
    "get_self_voice_state": Row(in_guild(10065, 10065)),
    "update_self_voice_state": Row(in_guild(10065, 10065), body={}),
    "get_voice_state": Row(in_guild(10065, 10065), prepare=somebody),
    "update_voice_state": Row(in_guild(10065, 10065), body={}, prepare=somebody),
    "list_guild_scheduled_events": Row(in_guild(200, 200), prepare=an_event),
    "get_guild_scheduled_event": Row(in_guild(200, 200), prepare=an_exception),
    "create_guild_scheduled_event": Row(in_guild(200), P.CREATE_EVENTS, SERIES),
    "update_guild_scheduled_event": Row(in_guild(200), P.MANAGE_EVENTS, {"status": 2}, an_event),
    "delete_guild_scheduled_event": Row(in_guild(204), P.MANAGE_EVENTS, prepare=an_event),
    "create_guild_scheduled_event_exception": Row(
        in_guild(200), P.MANAGE_EVENTS, SKIPPED, an_event
    ),
    "update_guild_scheduled_event_exception": Row(
        in_guild(200), P.MANAGE_EVENTS, {"is_canceled": False}, an_exception
    ),
    "delete_guild_scheduled_event_exception": Row(
        in_guild(204), P.MANAGE_EVENTS, prepare=an_exception
    ),
    "list_guild_scheduled_event_users": Row(
        in_guild(200, 200), prepare=an_event, query={"with_member": "true"}
    ),
    "count_guild_scheduled_event_users": Row(in_guild(200, 200), prepare=an_event),
    "list_guild_scheduled_event_exception_users": Row(in_guild(200, 200), prepare=an_exception),
    "download_scheduled_event": Row(in_guild(200, 200), prepare=an_event),
    "get_or_create_calendar_address": Row(people(200)),
    "delete_calendar_address": Row(people(204)),
    "download_calendar": Row(dict.fromkeys(ROLES, 200), prepare=a_calendar),
    "list_scheduled_event_occurrences": Row(in_guild(200, 200), prepare=an_event),
    "attend_scheduled_event": Row(in_guild(200, 200) | {"bot": 20001}, prepare=an_event),
    "leave_scheduled_event": Row(in_guild(204, 204), prepare=an_event),
    "answer_scheduled_event_occurrence": Row(
        in_guild(200, 200) | {"bot": 20001}, body={"response": 0}, prepare=an_exception
    ),
    "create_guild_template": Row(in_guild(200), P.MANAGE_GUILD, {"name": "x"}, no_template),
    "list_guild_templates": Row(in_guild(200), P.MANAGE_GUILD, prepare=a_template),
    "get_guild_template": Row(by_token(200), prepare=a_template),
    "create_guild_from_template": Row(
        signed_in(201), body={"name": "Copy"}, prepare=a_template_for_all
    ),
    "sync_guild_template": Row(in_guild(200), P.MANAGE_GUILD, prepare=a_template),
    "update_guild_template": Row(in_guild(200), P.MANAGE_GUILD, {"name": "y"}, a_template),
    "delete_guild_template": Row(in_guild(200), P.MANAGE_GUILD, prepare=a_template),
    "get_guild_widget_settings": Row(in_guild(200), P.MANAGE_GUILD),
    "update_guild_widget_settings": Row(in_guild(200), P.MANAGE_GUILD, {"enabled": False}),
    "get_guild_widget": Row(by_token(200), prepare=a_widget),
    "get_guild_widget_png": Row(by_token(200), prepare=a_widget),
    "list_discoverable_guilds": Row(people(200)),
    "list_live_stages": Row(people(200)),
    "join_listed_guild": Row(people(200) | {"stranger": 10004}),
    "create_stage_instance": Row(in_channel(200), STAGE, {"topic": "x"}, prepare=a_stage_to_open),
    "get_stage_instance": Row(in_channel(200, 200), prepare=a_stage),
    "update_stage_instance": Row(in_channel(200), STAGE, {"topic": "y"}, a_stage),
    "delete_stage_instance": Row(in_channel(204), STAGE, prepare=a_stage),
    "update_voice_channel_status": Row(
        in_channel(204),
        P.CONNECT | P.SET_VOICE_CHANNEL_STATUS | P.MANAGE_CHANNELS,
        {"status": "x"},
        a_voice,
    ),
    "update_temporary_channel": Row(in_channel(50024), P.CONNECT, {}, a_voice),
    "knock": Row(dict.fromkeys(ROLES, 200), body=KNOCK, prepare=a_guest_link),
    "withdraw_knock": Row(dict.fromkeys(ROLES, 204), body=KNOCK, prepare=a_guest_link),
    # Nobody is in the call.
    "admit_guest": Row(in_channel(50013), prepare=a_knock),
    "deny_knock": Row(in_channel(50013), prepare=a_knock),
    "remove_guest": Row(in_guild(204, 204), prepare=a_member),
    "stay_as_member": Row(
        people(50002), body={"username": "gus", "password": PASSWORD, "invite": "none"}
    ),
    "get_call": Row(in_channel(50024, 50024), prepare=a_channel),
    "update_call": Row(in_channel(50024, 50024), body={}, prepare=a_channel),
    "ring_call": Row(in_channel(50024, 50024), body={}, prepare=a_channel),
    "stop_ringing": Row(in_channel(50024, 50024), body={}, prepare=a_channel),
    "list_rosters": Row(IN_CONVERSATION, prepare=a_channel),
    "create_roster": Row(IN_CONVERSATION, body={"roster": ""}, prepare=a_channel),
    "request_encryption": Row(IN_CONVERSATION, prepare=a_channel),
    "look_up_search_users": Row(people(200)),
    "search_my_guilds_members": Row(people(200), query={"query": "v"}),
    "global_search": Row(people(200), query={"content": "x"}),
    "guild_search": Row(in_guild(200, 200), query={"content": "x"}),
    "channel_search": Row(in_channel(200), READ, prepare=a_channel, query={"content": "x"}),
    "list_guild_emojis": Row(in_guild(200, 200)),
    "get_guild_emoji": Row(in_guild(200, 200), prepare=an_emoji),
    "create_guild_emoji": Row(
        in_guild(201), P.CREATE_GUILD_EXPRESSIONS, {"name": "made", "image": IMAGE}
    ),
    "update_guild_emoji": Row(in_guild(200), P.MANAGE_GUILD_EXPRESSIONS, {"name": "xy"}, an_emoji),
    "delete_guild_emoji": Row(in_guild(204), P.MANAGE_GUILD_EXPRESSIONS, prepare=an_emoji),
    "create_interaction": Row(in_channel(204, member=204) | {"bot": 20001}, prepare=a_click),
    "create_interaction_response": Row(
        by_token(200), 0, {"type": 5}, an_interaction, {"with_response": "true"}
    ),
    "list_auto_moderation_rules": Row(in_guild(200), P.MANAGE_GUILD, prepare=a_rule),
    "get_auto_moderation_rule": Row(in_guild(200), P.MANAGE_GUILD, prepare=a_rule),
    "update_auto_moderation_rule": Row(in_guild(200), P.MANAGE_GUILD, {"name": "s"}, a_rule),
    "delete_auto_moderation_rule": Row(in_guild(204), P.MANAGE_GUILD, prepare=a_rule),
    "create_auto_moderation_rule": Row(in_guild(200), P.MANAGE_GUILD, RULE),
    "dry_run_auto_moderation_rule": Row(in_guild(200), P.MANAGE_GUILD, RULE),
    "report_message": Row(in_channel(200, 200) | NO_BOT, 0, SPAM, a_message),
    "report_member": Row(in_guild(200, 200) | NO_BOT, 0, SPAM, a_target),
    "list_reports": Row(in_guild(200), P.MODERATE_MEMBERS),
    "decide_report": Row(
        in_guild(200) | {"blind": 404},
        P.MODERATE_MEMBERS | P.READ_MESSAGE_HISTORY,
        {"state": "dismissed"},
        a_report,
    ),
    "get_my_cases": Row(people(200)),
    "ack_my_cases": Row(PEOPLE),
    "ack_my_notices": Row(PEOPLE, body={"last_id": "1"}),
    # This guild was not imported. `test_claims.py` has one that was.
    "list_my_claims": Row(in_guild(404, 404) | {"bot": 20001}),
    "claim_imported_author": Row(in_guild(404, 404) | {"bot": 20001}, 0, {"step": "request"}),
    "get_bridge": Row(in_guild(200), P.ADMINISTRATOR),
    "set_channel_bridge": Row(
        in_guild(50013) | {"owner": 400}, P.ADMINISTRATOR, {"enabled": True}, a_channel
    ),
    "finish_bridge": Row(in_guild(50013) | {"owner": 400}, P.ADMINISTRATOR, {}),
    "get_bridge_consent": Row(people(200) | {"stranger": 10004}),
    "set_bridge_consent": Row(people(204) | {"stranger": 10004}, body={"enabled": False}),
    "list_imported_authors": Row(in_guild(404), P.ADMINISTRATOR),
    "steer_imported_author": Row(in_guild(404), P.ADMINISTRATOR, {"step": "erase"}, no_author),
    "steer_invitation": Row(in_guild(404), P.ADMINISTRATOR, {"step": "create"}),
    "greet_imported_author": Row(dict.fromkeys(ROLES, 404), 0, {}, an_invite),
    "appeal_ban": Row(people(10026), 0, {"text": "Sorry"}),
    "list_appeals": Row(in_guild(200), P.BAN_MEMBERS, prepare=an_appeal),
    "decide_appeal": Row(in_guild(200), P.BAN_MEMBERS, {"state": "accepted"}, an_appeal),
    "get_guild_webhooks": Row(in_guild(200), P.MANAGE_WEBHOOKS, prepare=a_webhook),
    "list_channel_webhooks": Row(in_channel(200), P.MANAGE_WEBHOOKS, prepare=a_webhook),
    "get_webhook": Row(in_channel(200), P.MANAGE_WEBHOOKS, prepare=a_webhook),
    "update_webhook": Row(in_channel(200), P.MANAGE_WEBHOOKS, {"name": "x"}, a_webhook),
    "replace_webhook_token": Row(in_channel(200), P.MANAGE_WEBHOOKS, prepare=a_webhook),
    "get_webhook_by_token": Row(by_token(200), prepare=a_webhook),
    "update_webhook_by_token": Row(by_token(200), 0, {"name": "y"}, a_webhook),
    "execute_webhook": Row(by_token(200), 0, {"content": "x"}, a_webhook, {"wait": "true"}),
    "execute_slack_compatible_webhook": Row(by_token(200), 0, {"text": "x"}, a_webhook),
    # Without the header that names the event. test_webhook_senders.py sends it.
    "execute_github_compatible_webhook": Row(by_token(50035), 0, {}, a_webhook),
    "bulk_delete_webhook_messages": Row(
        in_channel(200), P.MANAGE_WEBHOOKS | P.MANAGE_MESSAGES, {"seconds": 60}, a_webhook
    ),
    "get_webhook_message": Row(by_token(200), prepare=a_webhook_message),
    "update_webhook_message": Row(by_token(200), 0, {"content": "y"}, a_webhook_message),
    "delete_webhook_message": Row(by_token(204), prepare=a_webhook_message),
    # Only interactions have an original message.
    "get_original_webhook_message": Row(by_token(10008), prepare=a_webhook),
    "update_original_webhook_message": Row(by_token(10008), 0, {"content": "y"}, a_webhook),
    "delete_original_webhook_message": Row(by_token(10008), prepare=a_webhook),
    "delete_webhook": Row(in_channel(204), P.MANAGE_WEBHOOKS, prepare=a_webhook),
    "delete_webhook_by_token": Row(by_token(204), prepare=a_webhook),
    "create_webhook": Row(in_channel(200), P.MANAGE_WEBHOOKS, {"name": "made"}, a_webhook),
    "list_guild_feeds": Row(in_guild(200), P.MANAGE_WEBHOOKS, prepare=a_feed),
    "preview_feed": Row(in_channel(200), P.MANAGE_WEBHOOKS, FEED, a_feed),
    "create_feed": Row(in_channel(200), P.MANAGE_WEBHOOKS, FEED, a_feed),
    "update_feed": Row(in_channel(200), P.MANAGE_WEBHOOKS, {"name": "x"}, a_feed),
    "check_feed": Row(in_channel(200), P.MANAGE_WEBHOOKS, prepare=a_feed),
    "call_in_console": Row(people(990001), prepare=a_console_call),
    "put_import_piece": Row(people(990001), prepare=an_import_upload),
    "create_console_proof": Row(people(990001)),
    "list_guild_stickers": Row(in_guild(200, 200)),
    "get_guild_sticker": Row(in_guild(200, 200), prepare=a_sticker),
    "get_sticker": Row(signed_in(200) | {"stranger": 10060}, prepare=a_sticker),
    # The file is part of a multipart form. Permissions are checked before it is read.
    "create_guild_sticker": Row(
        in_guild(50035), P.CREATE_GUILD_EXPRESSIONS, {"name": "made", "tags": "x"}
    ),
    "update_guild_sticker": Row(
        in_guild(200), P.MANAGE_GUILD_EXPRESSIONS, {"name": "xy"}, a_sticker
    ),
    "delete_guild_sticker": Row(in_guild(204), P.MANAGE_GUILD_EXPRESSIONS, prepare=a_sticker),
}
