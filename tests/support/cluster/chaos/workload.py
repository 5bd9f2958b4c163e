"""The guilds, users and sessions of a run, and what each user does."""

import asyncio
import time
from typing import NamedTuple

from hearth.core.guilds.partial import MAX_REPLICATED_MEMBERS
from tests.support.cluster.chaos.actors import Actor, Cycle, Founder, Logout, SignUp, Step, Writer
from tests.support.cluster.chaos.clients import Api, Session, SlowCaller
from tests.support.cluster.chaos.deployment import Node
from tests.support.harness import PASSWORD, Client

VIEW_CHANNEL = "1024"

LARGE_GUILD = max(250, MAX_REPLICATED_MEMBERS)
"""With more members, neither clients nor workers get them all."""


class Guild(NamedTuple):
    id: str
    general: str
    talk: str


class Workload:
    def __init__(self, api: Api) -> None:
        self._api, self._admin = api, api.nodes[0].server
        self._owner = self._admin.create_user("owner")
        self.sessions: list[Session] = []
        self.actors: list[Actor] = []
        self._calls: dict[SlowCaller, asyncio.Task[None]] = {}

    async def create(self) -> None:
        api, admin, owner = self._api, self._admin, self._owner
        large, *small = guilds = [await self._create_guild() for _ in range(4)]
        await asyncio.gather(
            *(
                asyncio.to_thread(self._user, f"member{n}", *guilds[: 3 if n < 20 else 1])
                for n in range(LARGE_GUILD)
            )
        )
        bot = admin.bot("bot", "owner", int(large.id))
        for guild in small:
            admin.admin_call("join_bot", {"user": "bot", "permissions": 0}, guild_id=int(guild.id))
        # On the third node, nobody views the large guild's busy channel.
        readers = self._readers = [
            self._connect(bot),
            self._connect(self._user("viewer", *guilds), {g.id: g.talk for g in guilds}),
            self._connect(self._user("lurker", *guilds), {g.id: g.general for g in guilds}),
        ]
        self.actors += (Writer(api, owner, guild.id, guild.talk, readers) for guild in guilds)
        ann, bob = (self._connect(self._user(name, *small)) for name in ("ann", "bob"))
        for one, two in (ann, readers[1]), (bob, readers[2]):
            channel = await self._open_dm(one.who, two.who)
            self.actors.append(Writer(api, one.who, None, channel, [one, two]))
        for number, guild in enumerate(guilds[:2]):
            troll = self._connect(self._user(f"troll{number}"), {guild.id: guild.general})
            self.actors.append(await self._bans(guild, troll.who))
        history = f"/channels/{small[1].talk}/messages?limit=1"
        self.actors += (
            await self._roles(large, readers[1].who),
            await self._roles(small[1], ann.who),
            await self._friendship(ann.who, bob.who),
            self._renames(large, readers[2].who),
            Founder(api, self._connect(self._user("founder", password=PASSWORD)).who),
            Logout(api, self._user("guest", small[1], password=PASSWORD), history),
            SignUp(api, owner, small[2].id, small[2].general),
        )
        self._room = int(small[0].id), int(await self._create_channel(small[0].id, type=2))
        self._callers = [self._user(f"caller{n}", small[0]) for n in range(2)]
        self._callers[1].server = api.nodes[-1].server
        await self.start_call()

    async def start_call(self) -> None:
        for task in self._calls.values():
            task.cancel()
        await asyncio.gather(*self._calls.values(), return_exceptions=True)
        guild, channel = self._room
        callers = (SlowCaller(who, guild) for who in self._callers)
        self._calls = {caller: asyncio.create_task(caller.run(channel)) for caller in callers}

    async def check_call(self) -> None:
        for caller in self._calls:
            if await caller.rejoin_if_dropped():
                self._api.counts["call_rejoins"] += 1
        for caller, task in self._calls.items():
            if task.done():
                task.result()
            silent_s, code = time.monotonic() - caller.heard_at, caller.bot.code
            assert silent_s < 0.5, f"{caller.client.name} hears nothing: {silent_s=:.0f} {code=}"

    async def check_presence(self) -> None:
        bot, *users = self._readers
        for user in users:
            status = bot.view.statuses.get(str(user.who.id))
            assert status == "online", f"{bot} sees {user} as {status}"

    async def _bans(self, guild: Guild, who: Client) -> Cycle:
        api, owner, ban = self._api, self._owner, f"/guilds/{guild.id}/bans/{who.id}"
        invite = await api.ok(owner, "POST", f"/channels/{guild.general}/invites", {"max_age": 0})
        history = who, "GET", f"/channels/{guild.talk}/messages?limit=1"

        async def read(node: Node) -> object:
            guilds = await api.ok(who, "GET", "/users/@me/guilds", node=node)
            banned = await api.call(owner, "GET", ban, node=node)
            return banned.status, len(guilds), (await api.call(*history, node=node)).is_ok

        steps = (
            Step((owner, "DELETE", ban), (404, 0, False)),
            Step((who, "POST", f"/invites/{invite['code']}", {}), (404, 1, True)),
            Step((owner, "PUT", ban, {}), (200, 0, False), history),
        )
        return Cycle(api, read, steps)

    async def _roles(self, guild: Guild, who: Client) -> Cycle:
        api, owner = self._api, self._owner
        role = (await api.ok(owner, "POST", f"/guilds/{guild.id}/roles", {"name": "staff"}))["id"]
        overwrites = (
            {"id": guild.id, "type": 0, "deny": VIEW_CHANNEL},
            {"id": role, "type": 0, "allow": VIEW_CHANNEL},
        )
        secret = await self._create_channel(guild.id, permission_overwrites=overwrites)
        history = who, "GET", f"/channels/{secret}/messages"

        async def read(node: Node) -> object:
            return (await api.call(*history, node=node)).status

        path = f"/guilds/{guild.id}/members/{who.id}/roles/{role}"
        steps = Step((owner, "PUT", path), 200), Step((owner, "DELETE", path), 403, history)
        return Cycle(api, read, steps)

    async def _friendship(self, one: Client, two: Client) -> Cycle:
        path, dm = "/users/@me/relationships", f"/channels/{await self._open_dm(one, two)}/messages"

        async def read(node: Node) -> object:
            lists = [await self._api.ok(who, "GET", path, node=node) for who in (one, two)]
            return [entry["type"] for entries in lists for entry in entries]

        steps = (
            Step((one, "PUT", f"{path}/{two.id}", {}), [4, 3]),
            Step((two, "PUT", f"{path}/{one.id}", {}), [1, 1]),
            Step(
                (one, "PUT", f"{path}/{two.id}", {"type": 2}),
                [2],
                (two, "POST", dm, {"content": "hi"}),
            ),
            Step((one, "DELETE", f"{path}/{two.id}"), []),
        )
        return Cycle(self._api, read, steps)

    def _renames(self, guild: Guild, who: Client) -> Cycle:
        async def read(node: Node) -> object:
            path = f"/guilds/{guild.id}/members/{who.id}"
            return (await self._api.ok(self._owner, "GET", path, node=node))["user"]["global_name"]

        steps = [Step((who, "PATCH", "/users/@me", {"global_name": n}), n) for n in "ABCDEFG"]
        return Cycle(self._api, read, steps)

    def _user(self, name: str, *guilds: Guild, password: str | None = None) -> Client:
        who = self._admin.create_user(name, password)
        for guild in guilds:
            self._admin.join(int(guild.id), name)
        return who

    def _connect(self, who: Client, focus: dict[str, str] | None = None) -> Session:
        self.sessions.append(Session(self._api, who, len(self.sessions), focus))
        return self.sessions[-1]

    async def _create_guild(self) -> Guild:
        id, general = map(str, self._admin.guild("Den", "owner"))
        # Join notices would make seeding the large guild much slower.
        await self._api.ok(self._owner, "PATCH", f"/guilds/{id}", {"system_channel_id": None})
        return Guild(id, general, await self._create_channel(id))

    async def _create_channel(self, guild: str, **fields: object) -> str:
        path = f"/guilds/{guild}/channels"
        return (await self._api.ok(self._owner, "POST", path, {"name": "talk", **fields}))["id"]

    async def _open_dm(self, one: Client, two: Client) -> str:
        body = {"recipient_id": str(two.id)}
        return (await self._api.ok(one, "POST", "/users/@me/channels", body))["id"]
