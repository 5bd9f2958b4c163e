"""Personal data in READY, in each form that a client can request."""

from collections.abc import AsyncIterator
from typing import Any

import pytest

from hearth.core.permissions import P
from hearth.net.gateway.ready_user import Capability
from tests.support.harness import Client, Gateway, Server, wait_until
from tests.support.integration.gateway import ANN, BOB, GUILD_ID, TEXT, CallBarrier, GatewayEnv
from tests.support.integration.guilds import GuildEnv

NOTES, READ_STATES, SETTINGS, DEDUPE, PRIORITIZED = (1 << 0, 1 << 2, 1 << 3, 1 << 4, 1 << 5)
EVERY = NOTES | READ_STATES | SETTINGS | DEDUPE | PRIORITIZED


class FriendsEnv(GuildEnv):
    """A guild with ann and her friend bob, who has written to her. She has a note and settings
    about him.
    """

    dm: str

    async def furnish(self) -> None:
        """Create all data, and connect bob."""
        ann, bob = self.ann, self.bob
        await self.do(bob, "PUT", f"/users/@me/relationships/{ann.id}", {})
        await self.do(ann, "PUT", f"/users/@me/relationships/{bob.id}", {})
        await self.do(ann, "PATCH", f"/users/@me/relationships/{bob.id}", {"nickname": "bobby"})
        self.dm = (await self.do(ann, "POST", "/users/@me/channels", {"recipient_id": bob.id}))[
            "id"
        ]
        await self.do(ann, "PUT", f"/users/@me/notes/{bob.id}", {"note": "owes me a book"})
        await self.do(ann, "PATCH", "/users/@me/settings", {"theme": "light"})
        path = f"/users/@me/guilds/{self.guild}/settings"
        await self.do(ann, "PATCH", path, {"suppress_roles": True})
        await self.do(bob, "POST", f"/channels/{self.channel}/messages", {"content": "hello"})
        last = await self.do(bob, "POST", f"/channels/{self.channel}/messages", {"content": "you"})
        await self.do(ann, "POST", f"/channels/{self.channel}/messages/{last['id']}/ack", {})
        watching = await ann.connect()
        await bob.connect(presence={"status": "idle", "since": 0, "activities": [], "afk": False})
        while (await watching.event("PRESENCE_UPDATE"))["user"]["id"] != str(bob.id):
            pass
        await watching.close()

    async def do(self, who: Client, method: str, path: str, body: Any = None) -> Any:
        """Send a request that must succeed."""
        response = await who.call(method, path, json=body)
        assert response.status < 300, (path, response.body)
        return response.body


@pytest.fixture
async def friends_env(server: Server) -> AsyncIterator[FriendsEnv]:
    """Create the guild with its data."""
    env = FriendsEnv(server)
    await env.furnish()
    yield env
    for client in env.clients:
        await client.close()


async def begin(who: Client, capabilities: int | None) -> tuple[Gateway, Any]:
    """Return a connection and the content of its READY."""
    if who.gateway is not None:
        await who.gateway.close()
    extra = {} if capabilities is None else {"capabilities": capabilities}
    gateway = await who.connect(**extra)
    s, name, ready = gateway.dispatches[0]
    assert (s, name) == (1, "READY")
    return gateway, ready


async def names(gateway: Gateway) -> list[str]:
    """Return the names of all events before the answer to a heartbeat."""
    await gateway.send(1, None)
    await gateway.other(11)
    return gateway.names()


@pytest.mark.parametrize("capabilities", [None, 0])
async def test_without_capabilities_ready_contains_everything(
    friends_env: FriendsEnv, capabilities: int | None
) -> None:
    gateway, ready = await begin(friends_env.ann, capabilities)
    (friend,) = ready["relationships"]
    assert (friend["id"], friend["type"], friend["nickname"]) == (
        str(friends_env.bob.id),
        1,
        "bobby",
    )
    assert friend["user"]["username"] == friends_env.bob.name
    assert ready["notes"] == {str(friends_env.bob.id): "owes me a book"}
    assert (ready["user_settings"]["theme"], ready["user_settings"]["locale"]) == ("light", "en-US")
    for name in ("read_state", "user_guild_settings"):
        assert ready[name]["partial"] is False
        assert ready[name]["version"] > 0
    (entry,) = ready["read_state"]["entries"]
    assert (entry["id"], entry["mention_count"]) == (str(friends_env.channel), 0)
    assert int(entry["last_message_id"]) > friends_env.channel
    (settings,) = ready["user_guild_settings"]["entries"]
    assert (settings["guild_id"], settings["suppress_roles"]) == (str(friends_env.guild), True)
    (presence,) = ready["presences"]
    assert (presence["user"], presence["status"]) == ({"id": str(friends_env.bob.id)}, "idle")
    (session,) = ready["sessions"]
    assert (session["session_id"], session["status"]) == (ready["session_id"], "online")
    assert not {"users", "merged_members", "merged_presences"} & ready.keys()
    (dm,) = ready["private_channels"]
    assert [user["id"] for user in dm["recipients"]] == [str(friends_env.bob.id)]
    assert "READY_SUPPLEMENTAL" not in await names(gateway)


@pytest.mark.parametrize(
    ("capabilities", "notes", "read", "settings"),
    [
        (NOTES, False, False, False),
        (READ_STATES, True, True, False),
        (SETTINGS, True, False, True),
        (PRIORITIZED, True, False, False),
        (1 << 20, True, False, False),
    ],
)
async def test_each_capability_changes_one_part_of_ready(
    friends_env: FriendsEnv, capabilities: int, notes: bool, read: bool, settings: bool
) -> None:
    gateway, ready = await begin(friends_env.ann, capabilities)
    assert ("notes" in ready) is notes
    assert isinstance(ready["read_state"], dict) is read
    assert isinstance(ready["user_guild_settings"], dict) is settings
    (entry,) = ready["read_state"]["entries"] if read else ready["read_state"]
    assert entry["id"] == str(friends_env.channel)
    # The last capability has an effect only together with another one.
    assert "user" in ready["relationships"][0]
    assert ready["presences"]
    assert "READY_SUPPLEMENTAL" not in await names(gateway)


async def test_users_are_listed_once_if_the_client_supports_it(friends_env: FriendsEnv) -> None:
    stranger = friends_env.member("cat")
    gateway, ready = await begin(friends_env.ann, DEDUPE)
    bob, ann, cat = str(friends_env.bob.id), str(friends_env.ann.id), str(stranger.id)
    assert {user["id"] for user in ready["users"]} == {bob, cat}
    assert {user["username"] for user in ready["users"]} == {friends_env.bob.name, stranger.name}
    (friend,) = ready["relationships"]
    assert (friend["id"], friend["user_id"], friend["nickname"]) == (bob, bob, "bobby")
    assert "user" not in friend
    (dm,) = ready["private_channels"]
    assert (dm["id"], dm["recipient_ids"]) == (friends_env.dm, [bob])
    assert "recipients" not in dm
    (guild,) = ready["guilds"]
    assert not {"members", "presences"} & guild.keys()
    (members,) = ready["merged_members"]
    assert {member["user_id"] for member in members} == {ann, bob, cat}
    assert all("user" not in member for member in members)
    merged = ready["merged_presences"]
    assert [(friend["user_id"], friend["status"]) for friend in merged["friends"]] == [
        (bob, "idle")
    ]
    ((told,),) = merged["guilds"]
    assert (told["user_id"], told["status"]) == (bob, "idle")
    assert guild["voice_states"] == []
    assert "READY_SUPPLEMENTAL" not in await names(gateway)


async def test_presences_can_follow_after_ready(friends_env: FriendsEnv) -> None:
    gateway, ready = await begin(friends_env.ann, EVERY)
    await gateway.event("READY_SUPPLEMENTAL")
    s, name, later = gateway.dispatches[1]
    assert (s, name) == (2, "READY_SUPPLEMENTAL")
    assert "merged_presences" not in ready
    assert ready["presences"] == []
    assert "notes" not in ready
    bob = str(friends_env.bob.id)
    (guild,) = ready["guilds"]
    assert not {"members", "presences", "voice_states"} & guild.keys()
    assert later["guilds"] == [{"id": str(friends_env.guild), "voice_states": []}]
    assert later["merged_members"] == [[]]
    assert [friend["user_id"] for friend in later["merged_presences"]["friends"]] == [bob]
    assert [[item["user_id"] for item in g] for g in later["merged_presences"]["guilds"]] == [[bob]]
    assert later["lazy_private_channels"] == later["disclose"] == []
    assert (await names(gateway)).count("READY_SUPPLEMENTAL") == 1


def test_capabilities_have_discords_values() -> None:
    named = {"LAZY_USER_NOTES": 0, "VERSIONED_READ_STATES": 2, "VERSIONED_USER_GUILD_SETTINGS": 3}
    named |= {"DEDUPE_USER_OBJECTS": 4, "PRIORITIZED_READY_PAYLOAD": 5}
    assert {item.name: 1 << bit for item, bit in zip(Capability, named.values(), strict=True)} == {
        name: 1 << bit for name, bit in named.items()
    }


@pytest.mark.parametrize("capabilities", [0, EVERY])
async def test_hidden_channels_are_missing_in_ready(
    friends_env: FriendsEnv, capabilities: int
) -> None:
    """The user has read the channel and was mentioned there. Now the read state is hidden too."""
    path = f"/channels/{friends_env.channel}/messages"
    sent = await friends_env.do(
        friends_env.ann, "POST", path, {"content": f"<@{friends_env.bob.id}>"}
    )
    await friends_env.do(friends_env.bob, "POST", f"{path}/{sent['id']}/ack", {})
    gateway, ready = await begin(friends_env.bob, capabilities)
    assert [item["id"] for item in entries(ready)] == [str(friends_env.channel)]
    await gateway.close()
    view = {"type": 1, "allow": "0", "deny": str(int(P.VIEW_CHANNEL))}
    await friends_env.do(
        friends_env.ann,
        "PUT",
        f"/channels/{friends_env.channel}/permissions/{friends_env.bob.id}",
        view,
    )
    gateway, ready = await begin(friends_env.bob, capabilities)
    assert entries(ready) == []


def entries(ready: Any) -> list[Any]:
    """Return the read states."""
    return ready["read_state"]["entries"]


# Changes while READY is being built


async def friends(gateway_env: GatewayEnv) -> None:
    """Make ann and bob friends."""
    await gateway_env.call("create_relationship", ANN, {}, user_id=BOB)
    await gateway_env.call("create_relationship", BOB, {}, user_id=ANN)
    await gateway_env.settle()


@pytest.fixture(params=[1, 2], ids=["leader", "follower"])
async def either(request: pytest.FixtureRequest) -> Any:
    """Return one Runtime, or two where the second follows the first, with ann's guild and bob."""
    env = await GatewayEnv.build(request.param)
    for user_id in (ANN, BOB):
        await env.create_user(user_id)
    await env.guild(GUILD_ID, ANN, [BOB])
    yield env
    await env.close()


async def test_a_friend_who_connects_while_ready_is_built_is_online(either: GatewayEnv) -> None:
    await friends(either)
    gate = CallBarrier(either, "mention_counts", first=True)
    ann = await either.connect("token11", gateway=len(either.gateways) - 1, settle=False)
    await gate.reached.wait()
    bob = await either.connect("token12", settle=False)
    await wait_until(lambda: bob.connection.session)
    gate.open()
    await either.settle()
    events = ann.take()
    assert events[0][0] == "READY"
    shown = [p["status"] for p in events[0][1]["presences"] if p["user"]["id"] == str(BOB)]
    shown += [
        d["status"] for t, d in events if t == "PRESENCE_UPDATE" and d["user"]["id"] == str(BOB)
    ]
    assert shown[-1] == "online"


async def test_account_changes_while_ready_is_built_are_included(either: GatewayEnv) -> None:
    last = len(either.gateways) - 1
    changes: list[tuple[str, dict[str, Any], dict[str, Any]]] = [
        ("update_my_user", {"global_name": "Annie"}, {}),
        ("update_user_settings", {"theme": "light"}, {}),
        ("update_note", {"note": "late"}, {"user_id": BOB}),
        ("update_notification_settings", {"suppress_everyone": True}, {"guild_id": str(GUILD_ID)}),
    ]
    for name, body, params in changes:
        gate = CallBarrier(either, "ready_data", first=True)
        ann = await either.connect("token11", gateway=last, settle=False)
        await gate.reached.wait()
        await either.call(name, ANN, body, **params)
        gate.open()
        await either.settle()
        ready = ann.take()[0][1]
        ann.goodbye(1000)
        await either.settle()
    assert ready["user"]["global_name"] == "Annie"
    assert ready["user_settings"]["theme"] == "light"
    assert ready["notes"] == {str(BOB): "late"}
    assert ready["user_guild_settings"]["entries"][0]["suppress_everyone"] is True


async def test_each_ready_has_the_newest_state_of_the_channels(either: GatewayEnv) -> None:
    """Sessions with the same channels share the encoded parts, until something changes."""
    last = len(either.gateways) - 1

    async def channel(user_id: int) -> dict[str, Any]:
        client = await either.connect(f"token{user_id}", gateway=last)
        (guild,) = [
            guild for guild in client.take()[0][1]["guilds"] if guild["id"] == str(GUILD_ID)
        ]
        client.goodbye(1000)
        await either.settle()
        return next(channel for channel in guild["channels"] if channel["id"] == str(TEXT))

    before = await channel(BOB)
    assert await channel(BOB) == before
    await either.call("create_message", ANN, {"content": "hi"}, channel_id=TEXT)
    newest = str(either.runtime.log.last_id(TEXT))
    assert await channel(BOB) == before | {"last_message_id": newest}
    await either.call("update_channel", ANN, {"topic": "tea"}, channel_id=TEXT)
    assert await channel(BOB) == before | {"last_message_id": newest, "topic": "tea"}
