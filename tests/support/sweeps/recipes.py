"""How to create each kind of object. `user` has every guild permission but ADMINISTRATOR."""

from collections.abc import AsyncIterator
from typing import Any
from urllib.parse import parse_qsl, urlsplit

import msgspec
from msgspec.structs import replace

from hearth.actions.messages.consumers import search, unread
from hearth.core.guilds.members import Member
from hearth.core.guilds.models import Guild
from hearth.core.guilds.roles import Role
from hearth.core.imports.bridge.models import BridgedChannel
from hearth.core.imports.foreign import ForeignChannel, ForeignMember, ForeignOverwrite, ForeignUser
from hearth.core.imports.models import ImportedEntity, ImportRun
from hearth.core.permissions import ALL_PERMISSIONS, DEFAULT_PERMISSIONS, P
from hearth.core.users.auth.login_methods import SsoIdentity
from hearth.core.users.models import User, hash_client_secret
from tests.support.actions import exports
from tests.support.actions.attachments import put_upload
from tests.support.actions.conversations import sign_roster
from tests.support.actions.imported_guild import ImportedGuild
from tests.support.actions.oauth import create_application
from tests.support.actions.ownership import proof
from tests.support.e2ee import Keys
from tests.support.harness import PASSWORD
from tests.support.integration.role_matrix import IMAGE
from tests.support.passkey_authenticator import Authenticator
from tests.support.samples.components import button, row
from tests.support.sweeps.requests import Request
from tests.support.sweeps.tenant import Recipe, Tenant

NAMED = {"name": "{name}"}
TEXT = {"content": "x {name}"}
PROOF = {"password": PASSWORD}
NEW_PASSKEY = (
    NAMED | PROOF | {"ticket": "{attestation.ticket}", "credential": "{attestation.credential}"}
)
IN_GUILD: dict[str, Any] = {"guild_id": "{guild}"}
CLIENT = {"client_id": "{bot}", "client_secret": "{bot.token}"}
ROLE_MENU = {"style": "reactions", "options": [{"role_id": "{role}", "emoji": {"name": "👍"}}]}
INTERACTION = {"application_id": "{bot}", "channel_id": "{channel}"}
CLICK = INTERACTION | {
    "type": 3,
    "message_id": "{bot_message}",
    "data": {"component_type": 2, "custom_id": "b"},
}
LATER = {"channel_id": "{channel}", "scheduled_at": "2100-01-01T00:00:00Z", **TEXT}
IN_VOICE = {"entity_type": 2, "entity_metadata": None, "channel_id": "{voice}"}
POLL = {"question": {"text": "{name}"}, "answers": [{"poll_media": {"text": "Yes"}}]}
OPTION_TYPES = {"member": 6, "channel": 7, "role": 8}
SELECT_TYPES = {"member": 5, "role": 6, "channel": 8}
CHANNEL_TYPES = {"channel": 0, "target": 0, "voice": 2, "category": 4, "news": 5, "stage": 13}
CHANNELS = {*CHANNEL_TYPES, "forum"}
"""The kinds that are guild channels. `target` is a second text channel."""

RECIPES: dict[str, Recipe] = {}


def recipe(create: Recipe) -> Recipe:
    """Register a function as the recipe for the kind of its name."""
    RECIPES[create.__name__] = create
    return create


def result(name: str, body: Any = None, pick: str = "", **more: Any) -> Recipe:
    """Return a recipe for a request's response, or its part at the dotted path `pick`."""
    request = Request(name, body, **more)

    async def create(tenant: Tenant) -> Any:
        value = await tenant.send(request)
        for step in filter(None, pick.split(".")):
            value = value[int(step) if step.isdigit() else step]
        return value

    return create


def after(kind: str, name: str, body: Any = None, **more: Any) -> Recipe:
    """Return a recipe for the object of another kind, after a request has changed it."""

    async def create(tenant: Tenant) -> Any:
        await tenant.call(name, body, **more)
        return await tenant.get(kind)

    return create


async def account(tenant: Tenant) -> int:
    id = tenant.app.leader.make_id()
    await tenant.app.leader.save([User(id=id, username=f"u{id}")])
    return id


@recipe
async def user(tenant: Tenant) -> Any:
    name = f"u{tenant.app.leader.make_id()}"
    created = await tenant.call("create_user", {"username": name, **PROOF})
    principal = await tenant.app.leader.tokens.authenticate(created["token"])
    assert principal is not None
    tenant.app.principals[principal.user_id] = replace(principal, mfa=True)
    return created


@recipe
async def guild(tenant: Tenant) -> int:
    runtime, owner, moderator = tenant.app.leader, await tenant.id("owner"), await tenant.id("user")
    id, role = runtime.make_id(), runtime.make_id()
    permissions = ALL_PERMISSIONS & ~P.ADMINISTRATOR
    entities = [
        Guild(id=id, name=tenant.objects["name"]["id"], owner_id=owner),
        Role(id=id, guild_id=id, name="@everyone", permissions=DEFAULT_PERMISSIONS),
        Role(id=role, guild_id=id, name="mods", position=9, permissions=permissions),
        Member(guild_id=id, user_id=owner, joined_at_ms=1),
        Member(guild_id=id, user_id=moderator, joined_at_ms=1, roles=(role,)),
    ]
    await runtime.save(entities, aggregate_id=id)
    return id


@recipe
async def owner_password(tenant: Tenant) -> int:
    owner = await tenant.id("owner")
    await proof(tenant.app.leader, owner)
    return owner


@recipe
async def deleted_guild(tenant: Tenant) -> int:
    await tenant.call("delete_guild", by="operator")
    return await tenant.id("guild")


@recipe
async def former_guild(tenant: Tenant) -> str:
    created = await tenant.call("create_my_guild", NAMED)
    await tenant.call("delete_guild", PROOF, by="user", guild_id=created["id"])
    return created["id"]


@recipe
async def member(tenant: Tenant) -> int:
    id = await account(tenant)
    await tenant.call("join_guild", {"user": str(id)}, **IN_GUILD)
    return id


@recipe
async def application(tenant: Tenant) -> int:
    id = tenant.app.leader.make_id()
    await create_application(
        tenant.app, id, owner_id=await tenant.id("user"), secret_hash=hash_client_secret(f"s{id}")
    )
    return id


@recipe
async def bot(tenant: Tenant) -> Any:
    id = await application(tenant)
    query = {"client_id": id, "scope": "bot", "permissions": int(P.MANAGE_ROLES)}
    await tenant.call("answer_oauth2_request", {"authorize": True, **IN_GUILD}, query=query)
    return {"id": id, "token": f"s{id}"}


@recipe
async def oauth_code(tenant: Tenant) -> str:
    query = {"client_id": "{bot}", "scope": "guilds.join gdm.join", "response_type": "code"}
    body = {"authorize": True}
    granted = await tenant.call("answer_oauth2_request", body, query=query, by="outsider")
    return dict(parse_qsl(urlsplit(granted["location"]).query))["code"]


@recipe
async def interaction(tenant: Tenant) -> Any:
    await tenant.call("create_interaction", CLICK)
    aggregate = await tenant.app.leader.load_aggregate(await tenant.id("guild"))
    events = [event for commit in tenant.app.commits for event in commit.events]
    created = [event for event in events if event.name == "INTERACTION_CREATE"]
    return msgspec.json.decode(msgspec.json.encode(created[-2].data(aggregate)))


@recipe
async def answered(tenant: Tenant) -> Any:
    created = await tenant.recipes["interaction"](tenant)
    path = {"interaction_id": created["id"], "interaction_token": created["token"]}
    await tenant.call(
        "create_interaction_response", {"type": 4, "data": TEXT}, file="files[0]", **path
    )
    return created


@recipe
async def voice_room(tenant: Tenant) -> int:
    lobby = await tenant.call("create_guild_channel", {"type": 2, "creates_rooms": True})
    id = await tenant.recipes["member"](tenant)
    await tenant.call("request_voice_state", {"channel_id": lobby["id"]}, by=str(id), **IN_GUILD)
    state = await tenant.call("get_self_voice_state", by=str(id))
    return int(state["channel_id"])


@recipe
async def listener(tenant: Tenant) -> int:
    id = await tenant.recipes["member"](tenant)
    await tenant.call("request_voice_state", {"channel_id": "{stage}"}, by=str(id), **IN_GUILD)
    return id


@recipe
async def knock(tenant: Tenant) -> Any:
    guild_id = await tenant.id("guild")
    leader, key = tenant.app.leader_of(guild_id), str(tenant.app.leader.make_id()).zfill(22)
    await tenant.call("knock", {"key": key}, by="anonymous", code="{guest_link}")
    *_, knock_id = leader.voice.knocks[guild_id]
    return {"id": knock_id, "key": key}


@recipe
async def guest(tenant: Tenant) -> int:
    waiting = await knock(tenant)
    await tenant.call("admit_guest", by="connected", channel_id="{voice}", knock=waiting["id"])
    form = {"key": waiting["key"]}
    admitted = await tenant.call("knock", form, by="anonymous", code="{guest_link}")
    principal = await tenant.app.leader.tokens.authenticate(admitted["token"])
    assert principal is not None
    tenant.app.principals[principal.user_id] = principal
    return principal.user_id


@recipe
async def mention(tenant: Tenant) -> Any:
    message = await tenant.get("member_message")
    while await unread.step(tenant.app.leader):
        pass
    return message


async def upload(tenant: Tenant, channel: str = "{channel}") -> str:
    async def chunks() -> AsyncIterator[bytes]:
        yield b"hello"

    name = (await tenant.call("create_attachments", channel_id=channel))["attachments"][0][
        "upload_filename"
    ]
    await put_upload(tenant.app.leader, name, chunks())
    return name


@recipe
async def attestation(tenant: Tenant) -> Any:
    return Authenticator().create(await tenant.call("create_passkey", PROOF))


@recipe
async def passkey(tenant: Tenant) -> Any:
    return await tenant.call("create_passkey", NAMED | PROOF | await attestation(tenant))


@recipe
async def next_card(tenant: Tenant) -> Any:
    """Return the body that replaces the user's card."""
    current = await publish_own_card(tenant)
    return Keys(current.user).card_body(current)


@recipe
async def next_keyring(tenant: Tenant) -> Any:
    return (await publish_own_card(tenant)).file_body("keyring", 2, b"keyring")


@recipe
async def next_roster(tenant: Tenant) -> Any:
    """Return a group that only the user is left in, and the roster that would encrypt it."""
    keys, id = await publish_own_card(tenant), await lone_group(tenant)
    start = (await tenant.call("list_rosters", channel_id=id))["last_message_id"]
    return {"id": id, "roster": sign_roster(keys, id, [keys], start=start)}


async def lone_group(tenant: Tenant) -> str:
    id = (await tenant.recipes["group"](tenant))["id"]
    for who in ("member", "owner"):
        await tenant.call("delete_channel", by=who, channel_id=id)
    return id


async def publish_own_card(tenant: Tenant) -> Keys:
    # A fork with the same user must not replace the card that its parent has signed with.
    keys = Keys(await tenant.id("user"), dm_key="sweep")
    previous = (await tenant.call("get_my_user")).get("dm_card")
    await tenant.call("publish_dm_card", keys.card_body() | PROOF | {"previous": previous})
    return keys


@recipe
async def identity(tenant: Tenant) -> int:
    id, user_id = tenant.app.leader.make_id(), await tenant.id("user")
    await tenant.app.leader.save([SsoIdentity(id=id, user_id=user_id, issuer="x", subject=str(id))])
    return id


@recipe
async def harvest(tenant: Tenant) -> str:
    created = await tenant.call("create_harvest")
    await exports.made(tenant.app)
    return created["harvest_id"]


@recipe
async def bridge(tenant: Tenant, state: str = "paused", token: bytes | None = b"x") -> int:
    leader, guild_id, id = tenant.app.leader, await tenant.id("guild"), await tenant.id("channel")
    run = ImportRun(
        id=leader.make_id(),
        state=state,
        kind="discord",
        guild_id=guild_id,
        token=token,
        follow=True,
        fetched_at_ms=1,
    )
    row = BridgedChannel(id=id, guild_id=guild_id, import_id=run.id, state="off")
    await leader.write([run, row, ImportedEntity(guild_id=guild_id, kind="part", id=id)])
    return run.id


@recipe
async def finished_bridge(tenant: Tenant) -> int:
    return await bridge(tenant, "done", None)


@recipe
async def author(tenant: Tenant) -> int:
    guild_id = await tenant.id("guild")
    imported = await ImportedGuild.open(
        tenant.app, guild_id, await tenant.id("target"), foreign_id=guild_id
    )
    writer = ForeignUser(id=tenant.app.leader.make_id() - (1 << 50), username="writer")
    overwrite = ForeignOverwrite(id=writer.id, type=1, allow=P.ATTACH_FILES)
    await imported.authors.import_members([ForeignMember(user=writer)])
    await imported.authors.import_access(
        [
            ForeignChannel(
                id=await tenant.id("channel"), type=0, permission_overwrites=[overwrite]
            ),
            ForeignChannel(id=await tenant.id("thread"), type=12, member_ids=[writer.id]),
        ]
    )
    await imported.write(writer)
    return writer.id


@recipe
async def indexed(tenant: Tenant) -> Any:
    await tenant.get("message")
    await search.catch_up(tenant.app.leader)
    return await tenant.get("channel")


async def calendar(tenant: Tenant) -> str:
    """Return the secret of the user's calendar, which has an event."""
    address = await tenant.call("get_or_create_calendar_address", given="event")
    return address["path"].split("/")[-2]


def joined(kind: str, channel: str) -> Recipe:
    """Return a recipe for a user who is connected to a channel."""
    return after(kind, "request_voice_state", {"channel_id": channel}, by=kind, **IN_GUILD)


_COMMAND = NAMED | {
    "options": [{"type": t, "name": kind, "description": "x"} for kind, t in OPTION_TYPES.items()]
}
PAGE_EDIT = {"content": "{name} 2", "page_version_id": "{page_version}"}
_CONTROLS = [row(button()), *(row({"type": t, "custom_id": k}) for k, t in SELECT_TYPES.items())]
_FORM = {"type": 18, "label": "x", "component": {"type": 8, "custom_id": "channel"}}
_PROMPT = {"title": "{name}", "options": [{"title": "{name}", "role_ids": ["{role}"]}]}
BY_INTERACTION: dict[str, Any] = {"webhook_id": "{bot}", "webhook_token": "{answered.token}"}
OF_BOT: dict[str, Any] = {"application_id": "{bot}"}

RECIPES |= {
    kind: result("create_guild_channel", NAMED | {"type": type}, by="owner")
    for kind, type in CHANNEL_TYPES.items()
}
RECIPES |= {
    # Users
    "owner": account,
    "owned_guild": result("create_my_guild", NAMED),
    "outsider": account,
    "requester": after("outsider", "create_relationship", by="outsider", user_id="{user}"),
    "friend": after("requester", "create_relationship", user_id="{requester}"),
    "noted": after("member", "update_note", {"note": "{name}"}),
    "dm": result("create_dm", {"recipient_id": "{member}"}),
    "group": result("create_dm", {"recipients": ["{member}", "{owner}"]}),
    "bot_group": result("create_dm", {"access_tokens": ["{grant.access_token}"]}, by="bot"),
    "left_group": after("bot_group", "delete_channel", by="outsider", channel_id="{bot_group}"),
    "recipient": after("friend", "add_group_dm_user", channel_id="{group}", user_id="{friend}"),
    "call": result("request_call_state", {"channel_id": "{dm}"}, by="user", channel_id="{dm}"),
    "session": result("list_auth_sessions", pick="user_sessions.0.id_hash"),
    "remote_code": result("create_voice_remote_code", pick="code"),
    "pairing": result("pair_voice_remote", {"code": "{remote_code}"}),
    "remote": result("list_voice_remotes", pick="0", given="pairing"),
    # Guilds
    "role": result("create_guild_role", NAMED, by="owner"),
    "overwrite": after("role", "set_channel_permission_overwrite"),
    "invite": result("create_channel_invite", {"unique": True}, by="owner"),
    "guest_link": result(
        "create_channel_invite", {"flags": 1}, pick="code", by="owner", channel_id="{voice}"
    ),
    "targeted_invite": result(
        "create_channel_invite", {"target_users_file": "{owner}"}, by="owner"
    ),
    "template": result("create_guild_template", NAMED),
    "widget": result("update_guild_widget_settings", {"enabled": True}),
    "emoji": result("create_guild_emoji", NAMED),
    "sticker": result("create_guild_sticker", NAMED, file="file"),
    "sound": result("create_guild_soundboard_sound", NAMED, "sound_id"),
    "prompt": result("put_guilds_onboarding", {"enabled": True, "prompts": [_PROMPT]}, "prompts.0"),
    "option": result("get_guilds_onboarding", pick="prompts.0.options.0", given="prompt"),
    "screening": result(
        "update_member_verification",
        {"enabled": True, "form_fields": [{"field_type": "TEXT_INPUT", "label": "{name}"}]},
    ),
    "applicant": after("outsider", "accept_invite", by="outsider", given="screening"),
    "request": result("submit_join_request", {"form_fields": [{"response": "x"}]}, by="applicant"),
    "claimant": after("member", "claim_imported_author", {"author_id": "{author}"}, by="member"),
    # Messages
    "message": result("create_message", TEXT, file="files[0]"),
    "attachment": result("get_message", pick="attachments.0"),
    "member_message": result("create_message", {"content": "<@{user}> {name}"}, by="member"),
    "target_message": result("create_message", TEXT, channel_id="{target}"),
    "news_message": result("create_message", TEXT, channel_id="{news}"),
    "poll": result("create_message", {"poll": POLL}),
    "upload": upload,
    "forum_upload": lambda tenant: upload(tenant, "{forum}"),
    "reaction": after("emoji", "add_my_message_reaction", emoji_name="xx:{emoji}"),
    "role_menu": after("message", "put_role_menu", ROLE_MENU),
    "page": after("message", "put_page"),
    "page_version": result(
        "put_page", {"role_ids": ["{guild}"]}, "page.version_id", message_id="{page}"
    ),
    "edited_page": after("page", "update_message", PAGE_EDIT, message_id="{page}"),
    "saved": after("message", "save_message"),
    "pinned": after("message", "create_pin"),
    "character": result("create_character", NAMED),
    "scheduled": result("schedule_message", LATER),
    "thread": result("create_thread", NAMED | {"type": 11}),
    "contact_role": after(
        "thread_role",
        "add_guild_member_role",
        by="owner",
        user_id="{member}",
        role_id="{thread_role}",
    ),
    "thread_role": result("create_guild_role", {"permissions": str(P.MANAGE_THREADS)}, by="owner"),
    "contact_channel": after(
        "channel", "put_contact_settings", {"channel_id": "{channel}", "role_id": "{contact_role}"}
    ),
    "thread_member": after("member", "add_thread_member", channel_id="{thread}"),
    "forum": result("create_guild_channel", NAMED | {"type": 15, "available_tags": [NAMED]}),
    "tag": result("get_channel", pick="available_tags.0", channel_id="{forum}"),
    "post": result("create_thread", NAMED | {"message": TEXT}, channel_id="{forum}"),
    "help_forum": result("create_guild_channel", NAMED | {"type": 15, "questions": True}),
    "question": result("create_thread", NAMED | {"message": TEXT}, channel_id="{help_forum}"),
    "answer": result("create_message", TEXT, channel_id="{question}"),
    "solved": after(
        "question", "set_post_answer", {"message_id": "{answer}"}, channel_id="{question}"
    ),
    # Voice and events
    "connected": joined("user", "{voice}"),
    "on_stage": joined("user", "{stage}"),
    "live_stage": after("stage", "create_stage_instance", {"channel_id": "{stage}"}),
    "event": result("create_guild_scheduled_event", NAMED | IN_VOICE),
    "calendar": calendar,
    "external_event": result("create_guild_scheduled_event", NAMED),
    "stage_event": result(
        "create_guild_scheduled_event", IN_VOICE | {"entity_type": 1, "channel_id": "{stage}"}
    ),
    "exception": result("create_guild_scheduled_event_exception", pick="event_exception_id"),
    # Moderation
    "rule": result("create_auto_moderation_rule", NAMED),
    "banned": after("member", "ban_user_from_guild"),
    "kicked": after("member", "delete_guild_member"),
    "appeal": result("appeal_ban", {"text": "{name}"}, by="banned"),
    "report": result("report_message", by="owner", message_id="{member_message}"),
    "member_report": result("report_member", by="owner"),
    "note": result("create_moderator_note", TEXT),
    "deleted": after("member_message", "delete_message", message_id="{member_message}"),
    "action": result("list_moderator_actions", pick="actions.0", given="deleted"),
    # Webhooks and bots
    "webhook": result("create_webhook", NAMED),
    "forum_webhook": result("create_webhook", NAMED, channel_id="{forum}"),
    "feed": result("create_feed", NAMED),
    "forum_feed": result("create_feed", NAMED, channel_id="{forum}"),
    "webhook_message": result("execute_webhook", TEXT, file="files[0]"),
    "webhook_attachment": result(
        "get_webhook_message", pick="attachments.0", message_id="{webhook_message}"
    ),
    "thread_message": result("execute_webhook", TEXT, query={"thread_id": "{thread}"}),
    "follower": result(
        "follow_channel", {"webhook_channel_id": "{target}"}, "webhook_id", channel_id="{news}"
    ),
    "application_emoji": result("create_application_emoji", NAMED | {"image": IMAGE}),
    "bot_emoji": result("create_application_emoji", NAMED | {"image": IMAGE}, **OF_BOT),
    "command": result("create_application_command", _COMMAND, **OF_BOT),
    "file_command": result(
        "create_application_command",
        {"options": [{"type": 11, "name": "file", "description": "x"}]},
        **OF_BOT,
    ),
    "guild_command": result("create_guild_application_command", NAMED, **OF_BOT),
    "message_command": result("create_guild_application_command", {"type": 3}, **OF_BOT),
    "limited_command": after(
        "command",
        "set_guild_application_command_permissions",
        {"permissions": [{"id": "{role}", "type": 1, "permission": False}]},
        **OF_BOT,
    ),
    "bot_message": result("create_message", TEXT | {"components": _CONTROLS}, by="bot"),
    "answer_attachment": result(
        "get_original_webhook_message", pick="attachments.0", **BY_INTERACTION
    ),
    "follow_up": result("execute_webhook", TEXT, **BY_INTERACTION),
    "ephemeral": result("execute_webhook", {"flags": 64}, **BY_INTERACTION),
    "modal": after(
        "interaction",
        "create_interaction_response",
        {"type": 9, "data": {"custom_id": "form", "title": "x", "components": [_FORM]}},
    ),
    "grant": result(
        "create_oauth2_token",
        CLIENT | {"grant_type": "authorization_code", "code": "{oauth_code}"},
        by="anonymous",
    ),
}
