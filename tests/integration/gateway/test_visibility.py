"""Events after every operation that can show or hide a channel, for each kind of session.

Each case starts with a channel that the watchers see or do not see, and changes one thing. Then it
sends a message, types and changes the topic there. A marker in another guild shows that a watcher
has received all events.
"""

from collections.abc import AsyncIterator, Awaitable, Callable
from datetime import UTC, datetime, timedelta
from typing import Any

import pytest
from msgspec import Struct

from hearth.core.events.base import Intent
from hearth.core.permissions import DEFAULT_PERMISSIONS, P
from tests.support.harness import ALL_INTENTS, Client, Gateway, Server

VIEW = P.VIEW_CHANNEL
QUIET = ALL_INTENTS & ~Intent.GUILDS
TALK = P.SEND_MESSAGES | P.READ_MESSAGE_HISTORY


class Watched:
    """The shared accounts of all cases: an owner, three watchers, and a guild for markers."""

    def __init__(self, server: Server) -> None:
        self.server = server
        self.owner = server.create_user("owner")
        self.lobby, self.marker = server.guild("Lobby", "owner")
        self.person = server.create_user("person")
        server.join(self.lobby, "person")
        self.bot = server.bot("bot", "owner", self.lobby)
        self.quiet = server.bot("quiet", "owner", self.lobby)
        self.watchers = {"person": self.person, "bot": self.bot, "without GUILDS": self.quiet}

    async def close(self) -> None:
        """Close the connections, which belong to the event loop of one test."""
        for client in (self.owner, *self.watchers.values()):
            await client.close()
            client.gateway = None

    async def watch(self) -> None:
        """Connect all watchers."""
        await self.person.connect()
        await self.bot.connect()
        await self.quiet.connect(intents=QUIET)
        for watcher in self.watchers.values():
            assert watcher.gateway is not None
            watcher.gateway.dispatches.clear()

    async def told(self, *, presence: bool = False) -> dict[str, list[tuple[str, Any]]]:
        """Return the events of each watcher since the last call.

        Presences of the watchers themselves are omitted unless `presence` is set.
        """
        response = await self.owner.post(f"/channels/{self.marker}/messages", {"content": "marker"})
        found: dict[str, list[tuple[str, Any]]] = {}
        for name, watcher in self.watchers.items():
            gateway = watcher.gateway
            assert gateway is not None
            while (await watcher.event("MESSAGE_CREATE"))["id"] != response.body["id"]:
                pass
            end = next(
                index
                for index, (_, t, d) in enumerate(gateway.dispatches)
                if t == "MESSAGE_CREATE" and d["id"] == response.body["id"]
            )
            found[name] = [
                (t, d) for _, t, d in gateway.dispatches[:end] if presence or t != "PRESENCE_UPDATE"
            ]
            del gateway.dispatches[: end + 1]
        return found


class Scene:
    """The guild of one case with its channel. The watchers have the role `team`."""

    guild: int
    room: int
    team: int
    spare: int

    def __init__(self, watched: Watched) -> None:
        self.watched = watched
        self.server = watched.server
        self.owner = watched.owner
        self.watchers = list(watched.watchers.values())

    async def do(self, method: str, path: str, **body: Any) -> Any:
        """Send a request as the owner, which must succeed."""
        response = await self.owner.call(method, path, json=body)
        assert response.status < 300, response.body
        return response.body

    async def build(self, setting: dict[str, Any]) -> None:
        """Create the guild: `everyone` and `team` are base permissions, `overwrites` belong to the
        channel.

        Overwrites name "everyone", "team", "spare" or "watchers".
        """
        self.guild, _ = self.server.guild("Scene", "owner")
        for watcher in self.watchers:
            self.server.admin_call("join_guild", {"user": str(watcher.id)}, guild_id=self.guild)
        everyone = setting.get("everyone", DEFAULT_PERMISSIONS)
        await self.do("PATCH", f"/guilds/{self.guild}/roles/{self.guild}", permissions=everyone)
        self.team = await self.role(setting.get("team", 0))
        self.spare = await self.role(setting.get("spare", 0))
        for watcher in self.watchers:
            await self.give(watcher, self.team)
        created = await self.do(
            "POST",
            f"/guilds/{self.guild}/channels",
            name="room",
            permission_overwrites=self.overwrites(**setting.get("overwrites", {})),
        )
        self.room = int(created["id"])
        if setting.get("spare_given"):
            for watcher in self.watchers:
                await self.give(watcher, self.spare)

    def overwrites(self, **wanted: tuple[int, int]) -> list[dict[str, Any]]:
        """Return overwrites from (allow, deny) by name."""
        created: list[dict[str, Any]] = []
        for name, (allow, deny) in wanted.items():
            ids = [self.guild if name == "everyone" else getattr(self, name, 0)]
            if name == "watchers":
                ids = [watcher.id for watcher in self.watchers]
            kind = 1 if name == "watchers" else 0
            created += [{"id": i, "type": kind, "allow": allow, "deny": deny} for i in ids]
        return created

    async def role(self, permissions: int) -> int:
        """Create a role."""
        path = f"/guilds/{self.guild}/roles"
        return int((await self.do("POST", path, permissions=permissions))["id"])

    async def give(self, who: Client, role: int) -> None:
        """Give a member a role."""
        await self.do("PUT", f"/guilds/{self.guild}/members/{who.id}/roles/{role}")

    async def probe(self) -> None:
        """Cause events that only viewers of the channel can get."""
        await self.do("POST", f"/channels/{self.room}/messages", content="secret")
        await self.do("POST", f"/channels/{self.room}/typing")
        await self.do("PATCH", f"/channels/{self.room}", topic="secret")

    def about_room(self, told: list[tuple[str, Any]]) -> list[str]:
        """Return the names of events about the channel or about membership of the guild."""
        room, guild = str(self.room), str(self.guild)
        return [
            t
            for t, d in told
            if (t.startswith("CHANNEL_") and d.get("id") == room)
            or d.get("channel_id") == room
            or (t in ("GUILD_CREATE", "GUILD_DELETE") and d["id"] == guild)
        ]


Act = Callable[[Scene], Awaitable[object]]


def set_overwrite(name: str, allow: int, deny: int) -> Act:
    async def act(scene: Scene) -> None:
        for item in scene.overwrites(**{name: (allow, deny)}):
            path = f"/channels/{scene.room}/permissions/{item.pop('id')}"
            await scene.do("PUT", path, **item)

    return act


def delete_overwrite(name: str) -> Act:
    async def act(scene: Scene) -> None:
        for item in scene.overwrites(**{name: (0, 0)}):
            await scene.do("DELETE", f"/channels/{scene.room}/permissions/{item['id']}")

    return act


def patch_overwrites(**overwrites: tuple[int, int]) -> Act:
    async def act(scene: Scene) -> None:
        wanted = scene.overwrites(**overwrites)
        await scene.do("PATCH", f"/channels/{scene.room}", permission_overwrites=wanted)

    return act


def role_permissions(name: str, permissions: int) -> Act:
    async def act(scene: Scene) -> None:
        role = scene.guild if name == "everyone" else getattr(scene, name)
        await scene.do("PATCH", f"/guilds/{scene.guild}/roles/{role}", permissions=permissions)

    return act


async def give_spare(scene: Scene) -> None:
    for watcher in scene.watchers:
        await scene.give(watcher, scene.spare)


async def take_spare(scene: Scene) -> None:
    for watcher in scene.watchers:
        path = f"/guilds/{scene.guild}/members/{watcher.id}/roles/{scene.spare}"
        await scene.do("DELETE", path)


async def put_spare_into_roles(scene: Scene) -> None:
    for watcher in scene.watchers:
        path = f"/guilds/{scene.guild}/members/{watcher.id}"
        await scene.do("PATCH", path, roles=[scene.team, scene.spare])


async def delete_spare(scene: Scene) -> None:
    await scene.do("DELETE", f"/guilds/{scene.guild}/roles/{scene.spare}")


async def move_into_hidden_category(scene: Scene) -> None:
    hidden = scene.overwrites(everyone=(0, VIEW))
    path = f"/guilds/{scene.guild}/channels"
    created = await scene.do("POST", path, name="c", type=4, permission_overwrites=hidden)
    await scene.do("PATCH", f"/channels/{scene.room}", parent_id=created["id"])


async def time_out(scene: Scene) -> None:
    until = (datetime.now(UTC) + timedelta(hours=1)).isoformat()
    for watcher in scene.watchers:
        path = f"/guilds/{scene.guild}/members/{watcher.id}"
        await scene.do("PATCH", path, communication_disabled_until=until)


async def delete_room(scene: Scene) -> None:
    await scene.do("DELETE", f"/channels/{scene.room}")


class Case(Struct):
    """A guild, a change, and whether the channel is visible before and after it.

    With `updates`, the change affects the channel itself, so that its later viewers get an update.
    """

    act: Act
    before: bool
    after: bool
    setting: dict[str, Any] = {}
    updates: bool = False
    gone: bool = False


HIDDEN = {"overwrites": {"everyone": (0, VIEW)}}
FOR_TEAM = {"overwrites": {"everyone": (0, VIEW), "team": (VIEW, 0)}}
FOR_SPARE = {"overwrites": {"everyone": (0, VIEW), "spare": (VIEW, 0)}}
NOT_SPARE = {"overwrites": {"spare": (0, VIEW)}}
FOR_WATCHERS = {"overwrites": {"everyone": (0, VIEW), "watchers": (VIEW, 0)}}
NOT_WATCHERS = {"overwrites": {"watchers": (0, VIEW)}}
GIVEN = {"spare_given": True}

CASES: dict[str, Case] = {
    "overwrite of a role hides": Case(
        set_overwrite("everyone", 0, VIEW), True, False, updates=True
    ),
    "overwrite of a role shows": Case(
        set_overwrite("team", VIEW, 0), False, True, HIDDEN, updates=True
    ),
    "overwrite of a member hides": Case(
        set_overwrite("watchers", 0, VIEW), True, False, updates=True
    ),
    "overwrite of a member shows": Case(
        set_overwrite("watchers", VIEW, 0), False, True, HIDDEN, updates=True
    ),
    "overwrite of a role deleted hides": Case(
        delete_overwrite("team"), True, False, FOR_TEAM, updates=True
    ),
    "overwrite of a role deleted shows": Case(
        delete_overwrite("everyone"), False, True, HIDDEN, updates=True
    ),
    "overwrite of a member deleted hides": Case(
        delete_overwrite("watchers"), True, False, FOR_WATCHERS, updates=True
    ),
    "overwrite of a member deleted shows": Case(
        delete_overwrite("watchers"), False, True, NOT_WATCHERS, updates=True
    ),
    "overwrites patched hide": Case(
        patch_overwrites(everyone=(0, VIEW)), True, False, updates=True
    ),
    "overwrites patched show": Case(patch_overwrites(), False, True, HIDDEN, updates=True),
    "overwrite of others changes nothing": Case(
        set_overwrite("spare", 0, VIEW), True, True, updates=True
    ),
    "permissions of a role hide": Case(
        role_permissions("team", 0), True, False, {"everyone": TALK, "team": VIEW}
    ),
    "permissions of a role show": Case(
        role_permissions("team", VIEW), False, True, {"everyone": TALK}
    ),
    "permissions of everyone hide": Case(role_permissions("everyone", TALK), True, False),
    "permissions of everyone show": Case(
        role_permissions("everyone", DEFAULT_PERMISSIONS), False, True, {"everyone": TALK}
    ),
    "administrators see": Case(role_permissions("team", P.ADMINISTRATOR), False, True, HIDDEN),
    "administrators no more": Case(
        role_permissions("team", 0), True, False, {**HIDDEN, "team": P.ADMINISTRATOR}
    ),
    "role given shows": Case(give_spare, False, True, FOR_SPARE),
    "role given hides": Case(give_spare, True, False, NOT_SPARE),
    "role of an administrator given": Case(
        give_spare, False, True, {**HIDDEN, "spare": P.ADMINISTRATOR}
    ),
    "role among others given": Case(put_spare_into_roles, False, True, FOR_SPARE),
    "role taken hides": Case(take_spare, True, False, {**FOR_SPARE, **GIVEN}),
    "role taken shows": Case(take_spare, False, True, {**NOT_SPARE, **GIVEN}),
    "role deleted hides": Case(delete_spare, True, False, {**FOR_SPARE, **GIVEN}, updates=True),
    "role deleted shows": Case(delete_spare, False, True, {**NOT_SPARE, **GIVEN}, updates=True),
    "channel moved": Case(move_into_hidden_category, True, True, updates=True),
    "hidden channel moved": Case(move_into_hidden_category, False, False, HIDDEN, updates=True),
    "timeout": Case(time_out, True, True),
    "channel deleted": Case(delete_room, True, False, gone=True),
    "hidden channel deleted": Case(delete_room, False, False, HIDDEN, gone=True),
}


@pytest.fixture(scope="module")
def accounts(server: Server) -> Watched:
    """Create the shared accounts."""
    return Watched(server)


@pytest.fixture
async def watched(accounts: Watched) -> AsyncIterator[Watched]:
    """Yield the accounts, and close their connections after the test."""
    yield accounts
    await accounts.close()


@pytest.mark.parametrize("name", CASES)
async def test_changes_of_visibility_send_the_right_events(watched: Watched, name: str) -> None:
    case = CASES[name]
    scene = Scene(watched)
    await scene.build(case.setting)
    await watched.watch()
    for kind, shown in (await watched_channels(watched, scene)).items():
        assert (str(scene.room) in shown) == case.before, kind
    await case.act(scene)
    if not case.gone:
        await scene.probe()
    wanted: list[str] = []
    if case.before != case.after:
        wanted.append("CHANNEL_CREATE" if case.after else "CHANNEL_DELETE")
    if case.after:
        wanted += ["CHANNEL_UPDATE"] * case.updates
        wanted += ["MESSAGE_CREATE", "TYPING_START", "CHANNEL_UPDATE"]
    # Overwrites for three members are three changes. Each member sees the effect of only one.
    received = {kind: scene.about_room(events) for kind, events in (await watched.told()).items()}
    for kind in ("person", "bot"):
        assert squeezed(received[kind]) == wanted, kind
    silent = [item for item in wanted if not item.startswith("CHANNEL_")]
    assert received["without GUILDS"] == silent


def squeezed(names: list[str]) -> list[str]:
    """Return the events without repeated CHANNEL_UPDATEs, and without those before the channel
    appears.
    """
    kept: list[str] = []
    for index, name in enumerate(names):
        following = names[index + 1 : index + 2]
        if name == "CHANNEL_UPDATE" and following and following[0].startswith("CHANNEL_"):
            continue
        kept.append(name)
    return kept


async def watched_channels(watched: Watched, scene: Scene) -> dict[str, set[str]]:
    """Return the channels that each watcher gets over HTTP."""
    return {
        kind: {
            channel["id"] for channel in (await watcher.get(f"/guilds/{scene.guild}/channels")).body
        }
        for kind, watcher in watched.watchers.items()
    }


async def test_a_new_channel_is_announced_to_its_viewers(watched: Watched) -> None:
    scene = Scene(watched)
    await scene.build({})
    await watched.watch()
    for overwrites, wanted in (((0, VIEW), []), ((VIEW, 0), ["CHANNEL_CREATE"])):
        created = await scene.do(
            "POST",
            f"/guilds/{scene.guild}/channels",
            name="made",
            permission_overwrites=scene.overwrites(everyone=overwrites),
        )
        scene.room = int(created["id"])
        received = {kind: scene.about_room(item) for kind, item in (await watched.told()).items()}
        assert received == {"person": wanted, "bot": wanted, "without GUILDS": []}


async def test_joining_and_leaving_send_guild_events(watched: Watched) -> None:
    scene = Scene(watched)
    await scene.build(HIDDEN)
    for watcher in scene.watchers:
        await scene.do("DELETE", f"/guilds/{scene.guild}/members/{watcher.id}")
    await watched.watch()
    for watcher in scene.watchers:
        scene.server.admin_call("join_guild", {"user": str(watcher.id)}, guild_id=scene.guild)
    for watcher in (watched.person, watched.bot):
        received = await watcher.event("GUILD_CREATE")
        assert received["id"] == str(scene.guild)
        # Without this field, discord.py knows that the bot joined the guild and that it was not
        # unavailable.
        assert "unavailable" not in received
        assert str(scene.room) not in {channel["id"] for channel in received["channels"]}
    received = {kind: scene.about_room(item) for kind, item in (await watched.told()).items()}
    assert received == {"person": ["GUILD_CREATE"], "bot": ["GUILD_CREATE"], "without GUILDS": []}
    for watcher in scene.watchers:
        await scene.do("DELETE", f"/guilds/{scene.guild}/members/{watcher.id}")
    await scene.do("PATCH", f"/guilds/{scene.guild}/roles/{scene.guild}", permissions=8)
    await scene.probe()
    for kind, events in (await watched.told()).items():
        in_guild = [
            (t, d) for t, d in events if str(scene.guild) in (d.get("guild_id"), d.get("id"))
        ]
        why = {"removal": "kicked"} if kind == "person" else {}
        gone = [("GUILD_DELETE", {"id": str(scene.guild), **why})]
        # Until their own removal, the watchers get the removals of the others.
        of_others = "GUILD_MEMBER_REMOVE", "GUILD_INTEGRATIONS_UPDATE"
        first = [item for item in in_guild if item[0] not in of_others]
        assert first == ([] if kind == "without GUILDS" else gone), kind
        assert kind == "without GUILDS" or in_guild[-1] == gone[0]


async def test_deleting_a_category_keeps_its_channels(watched: Watched) -> None:
    scene = Scene(watched)
    await scene.build({})
    path = f"/guilds/{scene.guild}/channels"
    category = await scene.do("POST", path, name="c", type=4)
    await scene.do("PATCH", f"/channels/{scene.room}", parent_id=category["id"])
    await watched.watch()
    await scene.do("DELETE", f"/channels/{category['id']}")
    received = await watched.told()
    for kind in ("person", "bot"):
        changed = [
            (t, d["id"], d.get("parent_id")) for t, d in received[kind] if t[:8] == "CHANNEL_"
        ]
        assert changed == [
            ("CHANNEL_DELETE", category["id"], None),
            ("CHANNEL_UPDATE", str(scene.room), None),
        ]
    assert received["without GUILDS"] == []


async def test_the_first_guild_event_contains_only_visible_channels(watched: Watched) -> None:
    scene = Scene(watched)
    await scene.build(HIDDEN)
    await watched.watch()
    again = await Gateway.open(watched.server)
    await again.send(2, {"token": watched.person.token, "properties": {}})
    ready = await again.event("READY")
    shown = next(guild for guild in ready["guilds"] if guild["id"] == str(scene.guild))
    await again.close()
    bot = await Gateway.open(watched.server)
    await bot.send(2, {"token": watched.bot.token, "properties": {}, "intents": 1})
    created = await bot.event("GUILD_CREATE")
    while created["id"] != str(scene.guild):
        created = await bot.event("GUILD_CREATE")
    await bot.close()
    assert created["unavailable"] is False
    for guild in (shown, created):
        ids = {channel["id"] for channel in guild["channels"]}
        assert len(ids) == 4
        assert str(scene.room) not in ids
        assert guild["member_count"] == 4


async def test_audit_log_events_need_a_permission(watched: Watched) -> None:
    scene = Scene(watched)
    await scene.build({"spare": P.VIEW_AUDIT_LOG})
    await scene.give(watched.bot, scene.spare)
    await watched.watch()
    await scene.do("POST", f"/guilds/{scene.guild}/roles", name="audited")
    received = await watched.told()
    names = {kind: [t for t, _ in events] for kind, events in received.items()}
    entry = "GUILD_AUDIT_LOG_ENTRY_CREATE"
    assert names["bot"] == ["GUILD_ROLE_CREATE", entry]
    assert names["person"] == ["GUILD_ROLE_CREATE"]
    assert names["without GUILDS"] == []


# Presence and typing


def presences(told: list[tuple[str, Any]], who: Client) -> list[str]:
    return [
        d["status"] for t, d in told if t == "PRESENCE_UPDATE" and d["user"]["id"] == str(who.id)
    ]


async def test_presence_and_typing_in_a_small_guild(watched: Watched) -> None:
    scene = Scene(watched)
    await scene.build({})
    await watched.person.connect()
    await watched.bot.connect()
    await watched.quiet.connect(intents=ALL_INTENTS & ~(Intent.GUILD_PRESENCES | 1 << 11))
    await watched.told()
    wish = {"status": "dnd", "since": None, "activities": [], "afk": False}
    for watcher in (watched.bot, watched.person):
        assert watcher.gateway is not None
        await watcher.gateway.send(3, wish)
    for watcher, about in ((watched.bot, watched.person), (watched.person, watched.bot)):
        received = await watcher.event("PRESENCE_UPDATE")
        while (received["user"]["id"], received["status"]) != (str(about.id), "dnd"):
            received = await watcher.event("PRESENCE_UPDATE")
        assert received["client_status"]
        assert received["activities"] == []
    await scene.do("POST", f"/channels/{scene.room}/typing")
    received = await watched.told(presence=True)
    # The user's other sessions get the event. A bot gets none about itself.
    assert "dnd" in presences(received["person"], watched.person)
    assert presences(received["bot"], watched.bot) == []
    typing = {kind: [d for t, d in item if t == "TYPING_START"] for kind, item in received.items()}
    assert [len(item) for item in typing.values()] == [1, 1, 0]
    start = typing["bot"][0]
    assert start["channel_id"] == str(scene.room)
    assert start["guild_id"] == str(scene.guild)
    assert start["user_id"] == start["member"]["user"]["id"] == str(scene.owner.id)
    assert isinstance(start["timestamp"], int)
    assert [t for t, _ in received["without GUILDS"] if t == "PRESENCE_UPDATE"] == []


async def test_presence_and_typing_in_a_large_guild(watched: Watched) -> None:
    scene = Scene(watched)
    await scene.build({})
    for number in range(250):
        scene.server.admin_call("create_bot", {"username": f"filler{number}", "owner": "owner"})
        scene.server.admin_call("join_bot", {"user": f"filler{number}"}, guild_id=scene.guild)
    # Eve shares no other guild with the watchers.
    eve = scene.server.create_user("eve")
    scene.server.admin_call("join_guild", {"user": "eve"}, guild_id=scene.guild)
    try:
        await watched.watch()
        await eve.connect()
        response = await eve.post(f"/channels/{scene.room}/typing")
        assert response.status == 204
        received = await watched.bot.event("PRESENCE_UPDATE")
        while received["user"]["id"] != str(eve.id):
            received = await watched.bot.event("PRESENCE_UPDATE")
        received = await watched.told(presence=True)
        in_guild = {
            kind: [(t, d) for t, d in events if d.get("guild_id") == str(scene.guild)]
            for kind, events in received.items()
        }
        # Users get only their own events, and bots get the events of all members.
        assert {d["user"]["id"] for _, d in in_guild["person"]} <= {str(watched.person.id)}
        assert [t for t, _ in in_guild["bot"]].count("TYPING_START") == 1
    finally:
        await eve.close()


async def test_categories_appear_before_and_disappear_after_their_channels(
    watched: Watched,
) -> None:
    scene = Scene(watched)
    await scene.build({})
    # The category's ID is between the IDs of its two channels.
    path = f"/guilds/{scene.guild}/channels"
    category = (await scene.do("POST", path, name="staff", type=4))["id"]
    await scene.do("PATCH", f"/channels/{scene.room}", parent_id=category)
    second = (await scene.do("POST", path, name="second", parent_id=category))["id"]
    await watched.watch()
    ids = {category, str(scene.room), second}
    permission = f"/channels/{category}/permissions/{scene.guild}"
    for deny, wanted in ((VIEW, "CHANNEL_DELETE"), (0, "CHANNEL_CREATE")):
        await scene.do("PUT", permission, deny=deny)
        received = await watched.told()
        for kind in ("person", "bot"):
            moved = [d["id"] for t, d in received[kind] if t == wanted]
            assert {*moved} == ids, kind
            assert moved.index(category) == (2 if deny else 0), kind
        assert received["without GUILDS"] == []
