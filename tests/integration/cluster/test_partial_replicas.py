"""Clients of a partial replica see exactly what clients of a full replica see."""

import asyncio
import random
from contextlib import suppress
from typing import Any

import msgspec
import pytest
from msgspec.structs import replace

from hearth.actions.users import gateway as gateway_actions
from hearth.core.cluster.presence.records import Watch, view_topic
from hearth.core.errors import ApiError
from hearth.core.events.base import Intent
from hearth.core.fingerprints import fingerprint
from hearth.core.guilds import partial
from hearth.core.guilds.channel_table import ChannelTable
from hearth.core.guilds.channels import Channel, ChannelType
from hearth.core.guilds.roles import Role
from hearth.core.oauth.integrations import Integration
from hearth.core.operations import OPERATIONS, Principal
from hearth.core.permissions import P
from hearth.core.users.presence import PresencePut, SessionPresence
from hearth.core.voice.events import VoiceStateUpdate
from hearth.core.voice.models import VoiceState
from hearth.net.cluster.huge_guilds import replicas
from hearth.net.gateway import audience, ready
from hearth.net.gateway.connection import Gateway
from hearth.net.gateway.member_lists import subscriptions, tracker
from hearth.runtime.dispatch import PermissionCheck, RequestContent, dispatch_operation
from hearth.runtime.presence import uplink
from tests.support.harness import wait_until
from tests.support.integration.gateway import ALL_INTENTS, BOT, GatewayEnv, MemoryClient
from tests.support.integration.gossip_workers import GossipWorkers
from tests.support.sizes import seeds, size

GUILD, TEXT, SIDE, VOICE, ROLE = range(5000, 5005)
USERS = range(100, 124)
OWNER, SPONSOR, LOCAL, REMOTE = USERS[0], USERS[1], USERS[2:5], USERS[5:]
THRESHOLD = 12
BOT_INTENTS = ALL_INTENTS & ~int(Intent.GUILD_PRESENCES)
LISTS = {"guild_id": str(GUILD), "channels": {str(SIDE): [[0, 9]]}}
PER_SESSION_FIELDS = {"session_id", "sessions"}
REQUIRED_EVENTS = {
    *("MESSAGE_REACTION_ADD", "THREAD_MEMBERS_UPDATE", "VOICE_STATE_UPDATE", "GUILD_BAN_ADD"),
    *("GUILD_SCHEDULED_EVENT_CREATE", "GUILD_MEMBERS_CHUNK", "GUILD_MEMBER_ADD", "RESUMED"),
    *("GUILD_MEMBER_UPDATE", "PRESENCE_UPDATE", "CHANNEL_DELETE", tracker.LIST_UPDATE),
}
MAX_ROUNDS = 100

in_a_small_guild = pytest.mark.parametrize("twins", [250], indirect=True)


class Twins:
    """A guild whose clients come in pairs: one on a partial replica, one on a full one."""

    def __init__(self, env: GatewayEnv) -> None:
        self.env, self.workers = env, GossipWorkers(env)
        self.partial, self.full = self.workers.add(), self.workers.add(is_partial=False)
        self.link = self.partial.runtime.placement
        self.pairs: dict[int, list[MemoryClient]] = {}
        self.seen: set[str] = set()

    @property
    def replica(self) -> Any:
        return self.partial.runtime.aggregates[GUILD].snapshot

    async def connect(self, user_id: int, **identify: Any) -> None:
        """Replace a user's clients. They are invisible, so that neither sees the other arrive."""
        for client in self.pairs.pop(user_id, ()):
            client.goodbye(1000)
        self.pairs[user_id] = [
            await self.workers.connect(w, user_id, presence={"status": "invisible"}, **identify)
            for w in (self.partial, self.full)
        ]

    async def say(self, user_id: int, op: int, d: Any) -> None:
        for client in self.pairs[user_id]:
            client.say((op, d))

    async def call(self, name: str, who: int, body: Any = None, **params: Any) -> Any:
        return await self.env.call(name, who, body, guild_id=GUILD, **params)

    async def settle(self) -> None:
        """Wait until the member lists are no longer polled, too."""
        requests = -1
        while requests != len(self.link.requests):
            requests = len(self.link.requests)
            for _ in range(4):
                await self.env.settle()

    async def sweep(self) -> None:
        for _ in range(2):
            self.workers.shared.sweep()

    async def compare(self, *, lists_restarted: bool = False) -> None:
        """Compare the events since the last call. Subscriptions have an order of their own."""
        await self.settle()
        for clients in self.pairs.values():
            got, expected = ([(t, normalize(d)) for t, d in c.take()] for c in clients)
            self.seen.update(name for name, _ in got)
            subscribed = {tracker.LIST_UPDATE, "PRESENCE_UPDATE"}
            others = self.seen.union(t for t, _ in expected) - subscribed - {"SESSIONS_REPLACE"}
            for names in (others,) if lists_restarted else (others, subscribed):
                assert [e for e in got if e[0] in names] == [e for e in expected if e[0] in names]
        assert fingerprint(self.replica) == fingerprint(self.env.runtime.aggregates[GUILD].snapshot)


def normalize(value: Any, key: str = "") -> Any:
    """Drop what identifies a session, and sort the lists that have no defined order."""
    if isinstance(value, dict):
        return {k: normalize(v, k) for k, v in value.items() if k not in PER_SESSION_FIELDS}
    if isinstance(value, list):
        items = [*map(normalize, value)]
        return sorted(items, key=str) if key in ("members", "presences") else items
    return value


@pytest.fixture
async def twins(
    request: pytest.FixtureRequest, gateway_env: GatewayEnv, monkeypatch: pytest.MonkeyPatch
) -> Twins:
    for module in (audience, ready, tracker):
        monkeypatch.setattr(module, "LARGE_GUILD_THRESHOLD", getattr(request, "param", 5))
    monkeypatch.setattr(partial, "MAX_SHARED_MEMBERS", 0)
    monkeypatch.setattr(partial, "MAX_REPLICATED_MEMBERS", THRESHOLD)
    monkeypatch.setattr(ready, "MEMBERS_PER_CHUNK", 10)
    monkeypatch.setattr(replicas, "PAGE_SIZE", 10)
    monkeypatch.setattr(replicas, "CHUNK_POLL_S", 0)
    monkeypatch.setattr(subscriptions, "FLUSH_INTERVAL_S", 0)
    for user_id in USERS:
        await gateway_env.create_user(user_id)
    entities = [
        Channel(id=SIDE, guild_id=GUILD, type=ChannelType.GUILD_TEXT, name="side"),
        Channel(id=VOICE, guild_id=GUILD, type=ChannelType.GUILD_VOICE, name="voice"),
        Role(id=ROLE, guild_id=GUILD, name="staff", hoist=True, permissions=int(P.ADMINISTRATOR)),
        Integration(guild_id=GUILD, application_id=BOT, bot_id=BOT, user_id=SPONSOR),
    ]
    await gateway_env.guild(GUILD, OWNER, [*USERS[1:], BOT], entities)
    stored = await gateway_env.directory.load_snapshot(GUILD)
    bot = replace(stored.members[BOT], roles=(ROLE,))
    await gateway_env.runtime.save([bot])
    twins = Twins(gateway_env)
    for user_id in LOCAL:
        await twins.connect(user_id)
    await twins.connect(BOT, intents=BOT_INTENTS)
    await twins.say(LOCAL[0], 14, LISTS | {"typing": True, "members": [*map(str, REMOTE[::2])]})
    await twins.compare()
    return twins


class RandomActions:
    """Everything that makes a replica look at a member. Each `do_` method is one action."""

    def __init__(self, twins: Twins, rng: random.Random, invite: str) -> None:
        self.twins, self.call, self.rng, self.invite = twins, twins.call, rng, invite
        self.leader = twins.env.runtime
        self.messages: list[int] = []
        self.threads: list[int] = []

    def anyone(self) -> int:
        return self.rng.choice(self.rng.choice([REMOTE, REMOTE, [SPONSOR, *LOCAL]]))

    async def do_post(self) -> None:
        body: dict[str, Any] = {"content": f"<@{self.anyone()}>"}
        if self.messages:
            reference = {"message_id": str(self.rng.choice(self.messages)), "channel_id": str(TEXT)}
            forward = {"message_reference": reference | {"type": 1}}
            body = self.rng.choice([body, body | {"message_reference": reference}, forward])
        sent = await self.call("create_message", self.anyone(), body, channel_id=TEXT)
        self.messages.append(int(sent.id))

    async def do_react_and_pin(self) -> None:
        place = {"channel_id": TEXT, "message_id": self.rng.choice(self.messages)}
        await self.call("add_my_message_reaction", self.anyone(), emoji_name="👍", **place)
        await self.call("create_pin", OWNER, **place)

    async def do_type(self) -> None:
        await self.call("trigger_typing_indicator", self.anyone(), channel_id=TEXT)

    async def do_thread(self) -> None:
        body = {"name": "thread", "type": self.rng.choice([11, 12])}
        self.threads.append(
            int((await self.call("create_thread", OWNER, body, channel_id=TEXT)).id)
        )
        await self.twins.compare()
        thread_id = self.rng.choice(self.threads)
        await self.call("add_thread_member", OWNER, channel_id=thread_id, user_id=self.anyone())

    async def do_edit_member(self) -> None:
        body = {"nick": str(self.rng.randrange(99)), "roles": self.rng.choice([[], [str(ROLE)]])}
        await self.call("update_guild_member", OWNER, body, user_id=self.anyone())

    async def do_remove(self) -> None:
        user_id = self.anyone()
        await self.call("ban_user_from_guild", OWNER, user_id=user_id)
        # The sessions of `do_status` have no hub, which would withdraw their presence.
        self.leader.presence.set_member(user_id, GUILD, is_member=False)
        await self.twins.compare()
        await self.call("unban_user_from_guild", OWNER, user_id=user_id)

    async def do_join(self) -> None:
        outsiders = {*USERS} - self.leader.aggregates[GUILD].snapshot.members.keys()
        user_id = min(outsiders, default=OWNER)
        await self.call("accept_invite", user_id, code=self.invite)
        await self.twins.compare()
        self.leader.presence.set_member(user_id, GUILD, is_member=True)

    async def do_overwrite(self) -> None:
        body = {"type": 0, "allow": "0", "deny": str(self.rng.choice([0, int(P.VIEW_CHANNEL)]))}
        place = {"channel_id": self.rng.choice([SIDE, VOICE]), "overwrite_id": GUILD}
        await self.call("set_channel_permission_overwrite", OWNER, body, **place)

    async def do_edit_channels(self) -> None:
        created = await self.call("create_guild_channel", OWNER, {"name": "new"})
        await self.twins.compare()
        await self.twins.sweep()
        body = {"topic": str(self.rng.randrange(99))}
        await self.call("update_channel", OWNER, body, channel_id=SIDE)
        if self.rng.random() < 0.7:
            await self.call("delete_channel", OWNER, channel_id=int(created.id))

    async def do_schedule(self) -> None:
        body = {"name": "event", "entity_type": 2, "channel_id": str(VOICE), "privacy_level": 2}
        body["scheduled_start_time"] = "2028-01-01T00:00:00Z"
        await self.call("create_guild_scheduled_event", OWNER, body)

    async def do_voice(self) -> None:
        guild, user_id = self.leader.aggregates[GUILD], self.rng.choice(REMOTE[:3])
        if state := guild.snapshot.voice_states.get(user_id):
            self.leader.publish(guild, (), [state], [VoiceStateUpdate(state, VOICE, gone=True)])
        elif user_id in guild.snapshot.members:
            state = VoiceState(
                home_id=GUILD,
                user_id=user_id,
                channel_id=VOICE,
                session_id="v",
                session="s",
                endpoint="",
                joined_at_ms=1,
            )
            self.leader.publish(guild, [state], (), [VoiceStateUpdate(state, None)])

    async def do_status(self) -> None:
        put = PresencePut(status=self.rng.choice(["online", "idle", "invisible"]))
        user_id = self.rng.choice(REMOTE)
        if user_id in self.leader.aggregates[GUILD].snapshot.members:
            self.leader.presence.report(SessionPresence(user_id, "s", "web", put), [GUILD])

    async def do_subscribe(self) -> None:
        channels = {str(self.rng.choice([TEXT, SIDE])): [[self.rng.randrange(5), 15]]}
        await self.twins.say(self.rng.choice(LOCAL), 14, LISTS | {"channels": channels})

    async def do_request_members(self) -> None:
        wanted = [{"query": ""}, {"query": "user11"}, {"user_ids": [str(self.anyone()), "7"]}]
        request = {"guild_id": str(GUILD), "presences": True} | self.rng.choice(wanted)
        await self.twins.say(self.rng.choice([BOT, LOCAL[1]]), 8, request)

    async def do_identify(self) -> None:
        await self.twins.connect(LOCAL[2])
        await self.twins.connect(BOT, intents=BOT_INTENTS)

    async def do_resume(self) -> None:
        user_id = self.rng.choice(LOCAL)
        for number, client in enumerate(clients := self.twins.pairs[user_id]):
            session_id = client.session.id
            client.cut()
            clients[number] = await self.twins.env.resume(
                f"token{user_id}", session_id, client.seq, gateway=number + 1
            )


@pytest.mark.parametrize("twins", [5, 24, 250], ids=["large", "crossing", "small"], indirect=True)
@pytest.mark.parametrize("seed", seeds(1, 40))
async def test_random_actions_look_the_same(twins: Twins, seed: int) -> None:
    rng, invite = (
        random.Random(seed),
        await twins.call("create_channel_invite", OWNER, channel_id=TEXT),
    )
    actions = RandomActions(twins, rng, invite.code)
    await actions.do_post()
    names = [name for name in dir(actions) if name.startswith("do_")]
    for number in range(MAX_ROUNDS):
        # Some seeds take longer to cause every kind of event.
        if number >= size(8, 20) and twins.seen >= REQUIRED_EVENTS:
            break
        for name in rng.sample(names, len(names)):
            await twins.compare()
            await twins.sweep()
            with suppress(ApiError):
                await getattr(actions, name)()
    await twins.compare()
    await twins.sweep()
    assert twins.replica.members.keys() <= {OWNER, SPONSOR, BOT, *LOCAL, *REMOTE[:3]}
    assert isinstance(twins.replica.channels, ChannelTable)
    assert twins.seen >= REQUIRED_EVENTS
    stored = await twins.env.directory.load_snapshot(GUILD)
    assert partial.summarize(stored.members.values()) == twins.replica.summary, "as a new leader"


@in_a_small_guild
async def test_events_leave_no_member_or_account_behind(twins: Twins) -> None:
    await twins.call("create_message", REMOTE[0], {"content": f"<@{REMOTE[1]}>"}, channel_id=TEXT)
    await twins.say(BOT, 8, {"guild_id": str(GUILD), "query": ""})
    await twins.compare()
    assert {*twins.replica.members, *twins.replica.users}.isdisjoint(REMOTE)
    assert not twins.partial.hub.members._rosters.is_in_use(twins.partial.runtime.aggregates[GUILD])


def identify_page(gateway: Gateway, **fields: Any) -> MemoryClient:
    """Start a login with the web client's compression."""
    client = MemoryClient(gateway, {"compress": "deflate-dictionary"})
    client.say((2, {"token": f"token{LOCAL[1]}", **fields}))
    return client


@in_a_small_guild
async def test_a_first_login_leaves_only_a_packed_replica(twins: Twins) -> None:
    worker = twins.workers.add()
    identify_page(worker)
    await twins.settle()
    replica = worker.runtime.aggregates[GUILD]
    assert isinstance(replica.snapshot.channels, ChannelTable)
    assert not replica.part_cache
    identify_page(worker)
    await twins.settle()
    assert replica.part_cache


@in_a_small_guild
async def test_a_roster_is_the_same_part_of_ready_as_in_a_full_replica(twins: Twins) -> None:
    for nick in ("First", "Second"):
        await twins.call("update_guild_member", OWNER, {"nick": nick}, user_id=REMOTE[2])
        await twins.settle()
        pages = [identify_page(each, cached_parts=[]) for each in (twins.partial, twins.full)]
        await twins.settle()
        got, expected = (page.take()[0][1]["guild_parts"] for page in pages)
        assert got == expected
        assert nick in str(got)
    assert "members" not in twins.partial.runtime.aggregates[GUILD].part_cache


@in_a_small_guild
@pytest.mark.low_thresholds
async def test_ready_has_the_changes_that_overtake_its_roster(twins: Twins) -> None:
    invite = await twins.call("create_channel_invite", OWNER, channel_id=TEXT)
    await twins.call("leave_guild", REMOTE[0])
    await twins.settle()
    twins.link.requests.clear()
    twins.link.responding.clear()
    client = await twins.workers.connect(twins.partial, LOCAL[1], settle=False)
    page = identify_page(twins.partial)
    await wait_until(lambda: "fetch_roster" in twins.link.requests)
    await twins.call("accept_invite", REMOTE[0], code=invite.code)
    await twins.call("ban_user_from_guild", OWNER, user_id=REMOTE[1])
    await twins.call("update_guild_member", OWNER, {"nick": "Nick"}, user_id=REMOTE[2])
    await twins.call("update_my_user", REMOTE[3], {"global_name": "Renamed"})
    await asyncio.sleep(0)
    await twins.sweep()
    twins.link.responding.set()
    twin = await twins.workers.connect(twins.full, LOCAL[1])
    got, *others = (each.take()[0][1]["guilds"][0]["members"] for each in (client, page, twin))
    assert [normalize(each, "members") for each in others] == [normalize(got, "members")] * 2
    assert len(got) == len(USERS)


@in_a_small_guild
async def test_a_replica_is_full_while_enough_sessions_share_it(
    twins: Twins, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(partial, "MAX_SHARED_MEMBERS", 1000)
    await twins.connect(REMOTE[0])
    await twins.sweep()
    await twins.compare(lists_restarted=True)
    assert not twins.replica.is_partial
    for user_id in LOCAL:
        twins.pairs[user_id][0].goodbye(1000)
    await twins.settle()
    await twins.sweep()
    assert twins.replica.members.keys() == {SPONSOR, BOT, REMOTE[0]}


async def test_reads_and_upload_checks_give_the_same_answers(twins: Twins) -> None:
    body = {"content": f"<@{REMOTE[1]}>"}
    sent = await twins.call("create_message", REMOTE[0], body, channel_id=TEXT)
    place = {"channel_id": TEXT, "message_id": int(sent.id), "emoji_name": "👍"}
    await twins.call("create_pin", OWNER, **place)
    await twins.call("add_my_message_reaction", REMOTE[2], **place)
    params = place | {"guild_id": GUILD, "role_id": ROLE, "user_id": REMOTE[3]}
    params["guild_scheduled_event_id"] = 1
    queries = {"with_counts": True, "limit": 50, "query": "user", "after": "1"}

    async def answer(worker: Gateway, name: str, user_id: int, *, upload: bool = False) -> Any:
        operation, caller = OPERATIONS[name], Principal(kind="user", user_id=user_id)

        async def read(check: PermissionCheck) -> RequestContent:
            if upload:
                await check(P.ATTACH_FILES)
            form = operation.query
            return RequestContent(query=form and msgspec.convert(queries, form, strict=False))

        try:
            result = await dispatch_operation(worker.runtime, operation, caller, params, read=read)
        except ApiError as exc:
            return exc.error.code
        return msgspec.json.encode(result.value)

    reads = {n for n, op in OPERATIONS.items() if op.anywhere and params.keys() >= {*op.parameters}}
    assert reads > partial.PARTIAL_READS
    for user_id in (LOCAL[0], REMOTE[4], 13):
        for name in sorted(reads):
            got = await answer(twins.partial, name, user_id)
            assert got == await answer(twins.full, name, user_id), name
        if user_id in LOCAL:
            assert partial.PARTIAL_READS.isdisjoint(twins.link.requests)
        got = await answer(twins.partial, "get_message", user_id, upload=True)
        assert got == await answer(twins.full, "get_message", user_id, upload=True)


async def change_a_status(twins: Twins, status: str) -> None:
    put = PresencePut(status=status)
    twins.env.runtime.presence.report(SessionPresence(REMOTE[0], "s", "web", put), [GUILD])
    twins.seen.clear()
    await twins.compare()
    assert twins.seen == {"PRESENCE_UPDATE", tracker.LIST_UPDATE}


async def test_a_replica_is_full_while_a_bot_wants_all_presences(twins: Twins) -> None:
    await change_a_status(twins, "online")
    for intents, status in ((ALL_INTENTS, "idle"), (BOT_INTENTS, "dnd")):
        await twins.connect(BOT, intents=intents)
        await twins.sweep()
        await twins.compare(lists_restarted=True)
        assert (REMOTE[0] in twins.replica.members) == (intents == ALL_INTENTS)
        await change_a_status(twins, status)


async def test_a_guild_shrinks_below_the_threshold_and_grows_again(twins: Twins) -> None:
    await change_a_status(twins, "online")
    while twins.replica.member_count > THRESHOLD:
        await twins.call("leave_guild", USERS[twins.replica.member_count - 2])
        await twins.compare(lists_restarted=True)
    assert (twins.replica.is_partial, len(twins.replica.members)) == (False, THRESHOLD)
    await change_a_status(twins, "idle")
    invite = await twins.call("create_channel_invite", OWNER, channel_id=TEXT)
    await twins.call("accept_invite", USERS[-1], code=invite.code)
    await twins.compare()
    await twins.sweep()
    await twins.compare(lists_restarted=True)
    assert twins.replica.is_partial
    await change_a_status(twins, "dnd")


async def read_statuses(twins: Twins, page: MemoryClient) -> dict[int, str]:
    """Return who is online according to all of a page's events."""
    page.gateway.hub.focus.presences.flush(page.session)
    await twins.settle()
    page.take()
    parts = [d["guilds"][0] if name == "READY" else d for _, name, d in page.told]
    entries = [entry for d in parts if "presences" in d for entry in d["presences"]]
    statuses = {int(entry["user"]["id"]): entry["status"] for entry in entries}
    return {user_id: status for user_id, status in statuses.items() if status != "offline"}


@pytest.mark.parametrize("twins", [len(USERS) - 1], indirect=True)
async def test_pages_catch_up_with_a_guild_that_becomes_small(
    twins: Twins, monkeypatch: pytest.MonkeyPatch
) -> None:
    def report(user_id: int, status: str) -> None:
        presence = SessionPresence(user_id, "s", "web", PresencePut(status=status))
        twins.env.runtime.presence.report(presence, [GUILD])

    async def open_page(worker: Gateway) -> MemoryClient:
        return await twins.workers.connect(worker, LOCAL[1], batches_presences=True)

    monkeypatch.setattr(gateway_actions, "LARGE_GUILD_THRESHOLD", len(USERS) - 1)
    monkeypatch.setattr(uplink, "WAIT_S", 3600)
    monkeypatch.setattr(twins.env.runtime.settings, "scale", 1.0)
    for user_id, status in zip(REMOTE, ["idle", "online", "invisible"], strict=False):
        report(user_id, status)
    pages = [await open_page(worker) for worker in (twins.partial, twins.full)]
    await twins.call("leave_guild", USERS[-1])
    await twins.settle()
    # The partial replica's presences arrive late, with a change that no event reports.
    link, view = twins.partial.runtime.presence.uplink, Watch(view_topic(GUILD))
    send = link.send
    monkeypatch.setattr(link, "send", lambda request: request == view or send(request))
    await twins.call("leave_guild", USERS[-2])
    await twins.settle()
    for page in pages:
        assert page.names().count("GUILD_MEMBER_REMOVE") == 1
        page.say((8, {"guild_id": str(GUILD), "query": "", "limit": 0, "presences": True}))
    await wait_until(lambda: view.topic in link._waiters or pages[0].take())
    report(REMOTE[1], "dnd")
    send(view)
    await twins.settle()
    expected = {LOCAL[1]: "online", REMOTE[0]: "idle", REMOTE[1]: "dnd"}
    for page in (*pages, await open_page(twins.partial)):
        assert await read_statuses(twins, page) == expected


@pytest.mark.parametrize("change", ["ban_user_from_guild", "update_guild_member"])
async def test_a_commit_wins_over_a_fetch_that_it_overtakes(twins: Twins, change: str) -> None:
    twins.link.requests.clear()
    twins.link.responding.clear()
    client = await twins.workers.connect(twins.partial, REMOTE[0], settle=False)
    await wait_until(lambda: "fetch_members" in twins.link.requests)
    await twins.call(change, OWNER, {"nick": "new"}, user_id=REMOTE[0])
    await asyncio.sleep(0)
    await twins.sweep()
    twins.link.responding.set()
    await twins.settle()
    nicks = [guild["members"][0]["nick"] for guild in client.take()[0][1]["guilds"]]
    assert nicks == ([] if change == "ban_user_from_guild" else ["new"])


async def test_rows_on_their_way_are_withheld_once_the_channel_is_hidden(twins: Twins) -> None:
    client, place = twins.pairs[LOCAL[1]][0], {"channel_id": SIDE, "overwrite_id": GUILD}
    twins.link.requests.clear()
    client.say((14, LISTS))
    while "poll_member_lists" not in twins.link.requests:  # noqa: ASYNC110
        await asyncio.sleep(0)
    twins.link.responding.clear()
    body = {"type": 0, "allow": "0", "deny": str(int(P.VIEW_CHANNEL))}
    await twins.call("set_channel_permission_overwrite", OWNER, body, **place)
    await asyncio.sleep(0)
    twins.link.responding.set()
    await twins.settle()
    assert client.names() == ["CHANNEL_DELETE"]
    await twins.call("delete_channel_permission_overwrite", OWNER, **place)
    await twins.settle()
    assert client.take()[-1][1]["ops"][0]["op"] == "SYNC"


async def test_lists_start_over_if_the_leader_has_lost_them(twins: Twins) -> None:
    twins.env.clock.seconds += 60
    await twins.sweep()
    await twins.call("update_guild_member", OWNER, {"nick": "a"}, user_id=REMOTE[0])
    await twins.settle()
    (operation,) = twins.pairs[LOCAL[0]][0].take()[-1][1]["ops"]
    assert (operation["op"], "'nick': 'a'" in str(operation)) == ("SYNC", True)
