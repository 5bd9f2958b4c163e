"""No reply and no event shows marked words to a moderator who may not read them.

Texts with `hush` are in channels that cat cannot see. Texts with `bygone` are old messages of a
channel in which cat lacks READ_MESSAGE_HISTORY. Cat has all other permissions but ADMINISTRATOR.
"""

import re
from itertools import product
from typing import Any

import pytest
from msgspec.structs import replace

from hearth.core.community.widget_avatars import resolve_widget_avatar, widget_avatar_path
from hearth.core.errors import MISSING_PERMISSIONS, ApiError
from hearth.core.events.base import USER_INTENTS
from hearth.core.guilds.audit_log import AuditAction
from hearth.core.operations import OPERATIONS
from hearth.core.permissions import ALL_PERMISSIONS, P
from hearth.core.serialization import timestamp
from hearth.core.users.models import User
from hearth.net.gateway.hub import Hub
from hearth.net.gateway.session import Session
from tests.support.actions.app import ANN, BOB, CAT, GUILD, MODS, TEXT, AppHarness

SKIPPED = {
    "leave_guild": "it would end the sweep",
    "delete_channel_permission_overwrite": "it would give the history back",
    "set_channel_permission_overwrite": "it would give the history back",
}

GUILD_WIDE = (
    "GUILD_UPDATE", "MEMBER_", "BOT_ADD", "ROLE_", "EMOJI_", "INTEGRATION_", "STICKER_",
    "APPLICATION_COMMAND_", "AUTO_MODERATION_", "ONBOARDING_", "HOME_SETTINGS_", "SOUNDBOARD_",
    "GUILD_SCHEDULED_EVENT_EXCEPTION_", "INVITE_UPDATE",
)  # fmt: skip
"""Audit actions whose entries need no text from a channel. The scene must cause all others."""


class Scene:
    """A guild with marked words, and a gateway session of cat."""

    def __init__(self, app: AppHarness) -> None:
        self.app = app
        self.session = Session("cat", CAT, b"", intents=USER_INTENTS, bot=False)
        self.ids: dict[str, list[Any]] = {"guild_id": [GUILD], "user_id": [BOB]}
        self.messages: dict[int, list[int]] = {}

    async def do(self, name: str, body: Any = None, who: int = ANN, **at: Any) -> Any:
        """Run an operation, and return the ID in its reply, or else the reply."""
        self.app.clock.seconds += 6
        reply = await self.app.call(name, who, body, guild_id=GUILD, **at)
        return int(reply["id"]) if isinstance(reply, dict) and "id" in reply else reply

    async def hush(self, name: str, body: Any = None, **at: Any) -> Any:
        """Run an operation whose audit log entry is marked."""
        return await self.do(name, body, reason="hush", **at)

    async def say(self, channel_id: int, text: str, who: int = BOB, to: int = 0) -> int:
        """Send a message, as a reply if `to` is given."""
        body = {"content": text, "message_reference": {"message_id": to} if to else None}
        message_id = await self.do("create_message", body, who, channel_id=channel_id)
        self.messages.setdefault(channel_id, []).append(message_id)
        return message_id

    async def hidden_channel(self, kind: int) -> int:
        """Create a channel that everyone but cat sees."""
        denial = {"id": MODS, "type": 0, "deny": P.VIEW_CHANNEL}
        body = {"name": "hush", "type": kind, "permission_overwrites": [denial]}
        return await self.hush("create_guild_channel", body)

    async def begin(self) -> None:
        """Write the old messages, take the history from cat, and connect cat."""
        await self.do(
            "update_guild_role", {"permissions": ALL_PERMISSIONS & ~P.ADMINISTRATOR}, role_id=MODS
        )
        await self.do("update_channel", {"type": 5}, channel_id=TEXT)
        await self.say(TEXT, "mine", CAT, to=await self.say(TEXT, f"bygone <@{CAT}>"))
        denial = {"type": 1, "deny": P.READ_MESSAGE_HISTORY}
        await self.do("set_channel_permission_overwrite", denial, channel_id=TEXT, overwrite_id=CAT)
        self.app.clock.seconds += self.app.leader.settings.keep_deleted_s  # Too old to undo.
        hub = Hub(self.app.entry, revoke=lambda session: None, invalidate=lambda session: None)
        hub.join(self.session, await hub.load_guilds(self.session, [GUILD]), ())

    async def furnish(self) -> None:
        """Create, change and delete everything that a hidden channel can hold."""
        text, voice, stage, forum, doomed = [
            await self.hidden_channel(k) for k in (0, 2, 13, 15, 0)
        ]
        start = timestamp(self.app.leader.wall_ms() + 86_400_000)
        event = {"entity_type": 2, "privacy_level": 2, "scheduled_start_time": start}
        for kind, key, create, parent, body in (
            ("channel", "channel_id", "create_thread", forum, {"message": {"content": "hush"}}),
            ("webhook", "webhook_id", "create_webhook", text, {}),
            ("guild_scheduled_event", "guild_scheduled_event_id", "create_guild_scheduled_event",
             voice, {**event, "channel_id": voice}),
        ):  # fmt: skip
            form = {"name": "hush", **body}
            self.ids[key] = [await self.hush(create, form, channel_id=parent) for _ in range(2)]
            for id in self.ids[key]:
                await self.hush(f"update_{kind}", {"name": "hush too"}, **{key: id})
            await self.hush(f"delete_{kind}", **{key: self.ids[key].pop()})
        self.ids["channel_id"] += [text, voice, stage, TEXT]
        await self._furnish_voice(voice, stage)
        for channel_id in (doomed, text):
            await self._furnish_text(channel_id)
        await self.hush("delete_channel", channel_id=doomed)
        await self.do("create_guild_template", {"name": "template"})

    async def _furnish_voice(self, voice: int, stage: int) -> None:
        for status in (None, "hush", None, "hush"):
            await self.hush("update_voice_channel_status", {"status": status}, channel_id=voice)
        await self.hush("create_stage_instance", {"topic": "hush", "channel_id": stage})
        await self.hush("update_stage_instance", {"topic": "hush too"}, channel_id=stage)
        await self.hush("delete_stage_instance", channel_id=stage)
        await self.hush("create_stage_instance", {"topic": "hush", "channel_id": stage})

    async def _furnish_text(self, channel_id: int) -> None:
        at = {"channel_id": channel_id}
        await self.hush("update_channel", {"topic": "hush"}, **at)
        for bits in (P.PIN_MESSAGES, P.EMBED_LINKS):
            grant = {"type": 1, "allow": bits}
            await self.hush("set_channel_permission_overwrite", grant, overwrite_id=BOB, **at)
        await self.hush("delete_channel_permission_overwrite", overwrite_id=BOB, **at)
        kept, one, *many = [await self.say(channel_id, f"hush <@{CAT}>") for _ in range(4)]
        self.messages[channel_id] = [kept]
        for name in ("create_pin", "delete_pin", "delete_message"):
            await self.hush(name, message_id=one, **at)
        await self.hush("bulk_delete_messages", {"messages": many}, **at)
        report_id = await self.do("report_message", {"category": "spam"}, message_id=kept, **at)
        invites = [await self.hush("create_channel_invite", {"unique": True}, **at) for _ in "ab"]
        await self.hush("invite_revoke", code=invites[0]["code"])
        self.ids |= {"code": [invites[1]["code"]], "report_id": [report_id]}

    async def log(self, who: int, **query: str) -> list[Any]:
        """Return a page of the audit log."""
        page = await self.do(
            "list_guild_audit_log_entries", who=who, query={"limit": "100"} | query
        )
        return page["audit_log_entries"]

    def heard(self) -> str:
        """Return all events of cat's session as text."""
        return b"\n".join(b"".join(event.plain) for event in self.session.events).decode("latin-1")


@pytest.fixture
async def scene(app: AppHarness) -> Scene:
    created = Scene(app)
    await created.begin()
    return created


async def test_no_operation_and_no_event_reveals_marked_words(scene: Scene) -> None:
    await scene.furnish()
    caused = {entry["action_type"] for entry in await scene.log(ANN) if "hush" in str(entry)}
    assert caused >= {item for item in AuditAction if not item.name.startswith(GUILD_WIDE)}
    body = {"name": "name", "flags": 4, "category": "spam", "state": "dismissed", "user_id": ANN}
    leaks, answered = set[str](), set[str]()
    order = ("GET", "PUT", "PATCH", "POST", "DELETE")
    routed = [
        operation
        for operation in OPERATIONS.values()
        if operation.method and operation.name not in SKIPPED
    ]
    routed = [item for item in routed if not item.path.startswith("/console")]
    for operation in sorted(routed, key=lambda item: (order.index(item.method), -len(item.path))):
        names = re.findall(r"{(\w+)}", operation.path)
        if operation.method != "GET" and not names:
            continue  # These change the caller's account.
        known = (scene.ids.get(name, [1 if name.endswith("_id") else "x"]) for name in names)
        for values in product(*known):
            at = dict(zip(names, values, strict=True))
            at |= {
                name: str(at.get(name))
                for name, kind in operation.parameters.items()
                if kind is str
            }
            for message_id in scene.messages.get(at.get("channel_id", 0), [1]):
                scene.app.clock.seconds += 1
                at |= {"message_id": message_id, "gateway_url": ""}
                try:
                    reply = await scene.app.call(operation.name, CAT, body, **at)
                    answered.add(operation.name)
                except ApiError as refused:
                    reply = refused.body
                if re.search("hush|bygone", str(reply)):
                    leaks.add(operation.name)
    assert leaks == set()
    assert {"crosspost_message", "update_message", "create_pin", "invite_revoke"} <= answered
    assert "GUILD_AUDIT_LOG_ENTRY_CREATE" in scene.heard()
    assert not re.findall(".*(?:hush|bygone).*", scene.heard())


@pytest.mark.low_thresholds
async def test_entries_of_earlier_versions_are_filtered_in_full_pages(scene: Scene) -> None:
    await scene.furnish()
    public = await scene.do("create_guild_channel", {"name": "public"})
    await scene.do("create_thread", {"name": "public", "type": 11}, channel_id=public)
    webhook_id = await scene.do("create_webhook", {"name": "public"}, channel_id=public)
    await scene.do("update_webhook", {"name": "renamed"}, webhook_id=webhook_id)
    await scene.do("delete_channel", channel_id=public)
    expected = [entry for entry in await scene.log(ANN) if "hush" not in str(entry)]
    assert await scene.log(CAT) == expected
    assert all(entry["id"] in scene.heard() for entry in expected[:5])
    runtime = scene.app.leader
    stored = await runtime.metadata.audit_entries(GUILD, 1000)
    await runtime.write([replace(item, channel_id=None, overwrites=None) for item in stored])
    assert await scene.log(CAT) == expected
    assert await scene.log(CAT, limit="7") == expected[:7]
    assert await scene.log(CAT, limit="5", after="0") == expected[::-1][:5]


async def test_without_history_live_messages_keep_their_edits_and_replies(scene: Scene) -> None:
    live = await scene.say(TEXT, "fresh", to=scene.messages[TEXT][0])
    await scene.do("update_message", {"content": "amended"}, BOB, channel_id=TEXT, message_id=live)
    await scene.say(TEXT, "answer", to=live)
    assert re.findall("bygone|fresh|amended", scene.heard()) == ["fresh", "amended", "amended"]


@pytest.mark.parametrize("bot", [False, True])
async def test_without_history_only_bots_get_edits_of_old_messages(
    app: AppHarness, bot: bool
) -> None:
    scene = Scene(app)
    scene.session = Session("cat", CAT, b"", intents=USER_INTENTS, bot=bot)
    await scene.begin()
    at: dict[str, Any] = {"channel_id": TEXT, "message_id": scene.messages[TEXT][0]}
    await scene.do("update_message", {"content": "amended"}, BOB, **at)
    app.clock.seconds += 60
    await scene.do("create_pin", **at)
    assert scene.heard().count("amended") == bot


async def test_moderators_notice_no_report_flag_or_note_about_themselves(scene: Scene) -> None:
    before = await scene.log(CAT)
    await scene.do("report_member", {"category": "spam"}, BOB, user_id=CAT)
    await scene.do("act_on_guild_members", {"action": "flag", "user_ids": [CAT]})
    await scene.do("create_moderator_note", {"content": "careful"}, user_id=CAT)
    assert (await scene.log(CAT), scene.heard()) == (before, "")
    await scene.do("report_member", {"category": "spam"}, user_id=BOB)
    assert "REPORTS_UPDATE" in scene.heard()


async def test_the_member_panel_omits_hidden_reports_and_invites(scene: Scene) -> None:
    at = {"channel_id": await scene.hidden_channel(0)}
    code = (await scene.do("create_channel_invite", **at))["code"]
    await scene.do("leave_guild", who=BOB)
    await scene.do("accept_invite", who=BOB, code=code)
    message_id = await scene.say(at["channel_id"], "hush")
    await scene.do("report_message", {"category": "spam"}, message_id=message_id, **at)
    for who, expected in ((ANN, (["reported"], code)), (CAT, ([], None))):
        panel = await scene.do("get_guild_person", who=who, user_id=BOB)
        assert (panel["signals"], panel["invite"]["code"]) == expected


async def test_overwrites_of_a_hidden_category_cannot_be_copied(scene: Scene) -> None:
    body = {"name": "probe", "parent_id": await scene.hidden_channel(4)}
    app, move = scene.app, [{**body, "id": TEXT, "lock_permissions": True}]
    app.take_events()
    await app.expect_error(MISSING_PERMISSIONS, "create_guild_channel", CAT, body, guild_id=GUILD)
    await app.expect_error(
        MISSING_PERMISSIONS, "bulk_update_guild_channels", CAT, move, guild_id=GUILD
    )


def test_widget_avatars_hide_the_user_id() -> None:
    key, user = bytes(32), User(id=123456789012345678, username="ann", avatar="ab" * 16)
    url = widget_avatar_path(key, GUILD, user)
    assert str(user.id) not in url
    assert url == widget_avatar_path(key, GUILD, user) != widget_avatar_path(key, GUILD + 1, user)
    path = url.removeprefix("/cdn/").partition("?")[0]
    assert resolve_widget_avatar(key, path) == f"avatars/{user.id}/{user.avatar}.png"
    assert resolve_widget_avatar(b"other key", path) == path
