"""The actions, logins and jobs whose work can grow with a server, in the order in which they run.

Each leaves enough data for those after it. An undo needs the action that its name starts with.
"""

import asyncio
import time
from collections.abc import Awaitable, Callable, Iterator
from functools import partial
from typing import Any, NamedTuple, get_args

from hearth.core.ids import first_id
from hearth.core.messages.moves import MAX_MOVED_MARKS, MoveWarning
from hearth.core.operator.exports import FAILED
from hearth.core.permissions import DEFAULT_PERMISSIONS, P
from perf.support.harness import BenchmarkError, free_port
from perf.support.lived_in.probe import READ_WINDOWS, TIMEOUT_S, WRITE_WINDOWS, Probe
from perf.support.lived_in.server import FEEDS, JOBS
from tests.support.feed_site import item, rss, serve_feeds
from tests.support.harness import PASSWORD, Client, Gateway

WATCHERS = 20
WEEK_S = 7 * 86_400
BULK_SIZE = 200
MOVE_SIZE = 100
MENU_CLICKS = 1000
MENU_CLICKS_S = 15
"""The goal is a minute. A faster pace is harder on the server, and keeps the benchmark short."""

OWNER_EXPORT, OPERATOR_EXPORT = "export by the owner", "export by the operator"
DELETE_COMMUNITY = "delete the community"


class Action(NamedTuple):
    """Something to measure. Later actions depend on those that are `required`."""

    name: str
    run: Callable[[], Awaitable[object]]
    windows: int = WRITE_WINDOWS
    required: bool = False


def list_actions(probe: Probe) -> Iterator[Action]:
    """Yield all actions."""
    for group in (
        _logins,
        _reads,
        _posts,
        _moves,
        _role_menus,
        _edits,
        _operator,
        _exports,
        _feeds,
        _removals,
        _jobs,
        _endings,
    ):
        yield from group(probe)


def _request(probe: Probe, name: str, who: str, request: str, body: object = None) -> Action:
    method, path = request.split()
    windows = READ_WINDOWS if method == "GET" else WRITE_WINDOWS
    return Action(name, partial(probe.call, who, method, path, body), windows)


async def _open_page(client: Client) -> Gateway:
    """Log in as the web client does on a new device."""
    return await client.connect(transport="deflate-dictionary", cached_parts=[])


async def _watch_member_list(probe: Probe, client: Client, channel_id: int) -> None:
    gateway = client.gateway or await _open_page(client)
    ranges = {str(channel_id): [[0, 99]]}
    await gateway.send(14, {"guild_id": str(probe.manifest.guild), "channels": ranges})
    await gateway.event("GUILD_MEMBER_LIST_UPDATE", TIMEOUT_S)


async def _request_members(probe: Probe, **request: object) -> None:
    gateway = probe.clients["bot"].gateway
    assert gateway is not None
    await gateway.send(8, {"guild_id": str(probe.manifest.guild), **request})
    while True:
        chunk = await gateway.event("GUILD_MEMBERS_CHUNK", TIMEOUT_S)
        if chunk["chunk_index"] == chunk["chunk_count"] - 1:
            return


def _logins(probe: Probe) -> Iterator[Action]:
    manifest, clients = probe.manifest, probe.clients
    watch = partial(_watch_member_list, probe)

    async def connect_watchers() -> None:
        for client in probe.crowd[:WATCHERS]:
            await watch(client, manifest.channels[0])

    async def log_in_once(name: str, transport: str) -> None:
        client = probe.server.client(name)
        await client.connect(transport=transport)
        await client.close()

    yield Action("jobs after a start", probe.command, required=True)
    yield _request(probe, "load the community", "owner", f"GET /guilds/{manifest.guild}")
    yield Action("evict the community", partial(probe.command, "evict"), required=True)
    yield Action("first login", partial(_open_page, clients["member"]), required=True)
    yield Action("login of the busy member", partial(_open_page, clients["busy"]), required=True)
    yield Action("login of the busy member with zlib", partial(log_in_once, "busy", "zlib-stream"))
    yield Action("login of a member of many threads", partial(_open_page, clients["regular"]))
    yield Action(
        "login of a bot", partial(clients["bot"].connect, transport="zlib-stream"), required=True
    )
    yield Action("login of a bot without compression", partial(log_in_once, "bot", ""))
    yield Action("login of a bot with zstd", partial(log_in_once, "bot", "zstd-stream"))
    yield Action("member lists of 20 sessions", connect_watchers, required=True)
    private = manifest.channels[len(manifest.channels) // len(manifest.categories) + 1]
    yield Action("member list of a private channel", partial(watch, clients["mod"], private))
    request = partial(_request_members, probe)
    yield Action("bot requests all members", partial(request, query="", limit=0, presences=True))
    yield Action("bot requests members by name", partial(request, query="nobody", limit=100))
    yield Action("reclaim memory", partial(probe.command, "reclaim"))


def _reads(probe: Probe) -> Iterator[Action]:
    manifest, word = probe.manifest, probe.manifest.words[0]
    guild, role = f"/guilds/{manifest.guild}", manifest.roles[0]
    general, forum = f"/channels/{manifest.channels[0]}", f"/channels/{manifest.forum}"
    regular, title = manifest.users["regular"], "+".join(manifest.words[:8])
    by_owner = {
        "community with counts": f"{guild}?with_counts=true",
        "community preview": f"{guild}/preview",
        "channels": f"{guild}/channels",
        "members": f"{guild}/members?limit=1000",
        "members by name": f"{guild}/members/search?query=nobody",
        "members for moderators": f"{guild}/members/find",
        "members by filter": f"{guild}/members/find?query=nobody&inactive_days=30",
        "members with a role": f"{guild}/members/find?role_id={role}",
        "role member counts": f"{guild}/roles/member-counts",
        "a member's record": f"{guild}/people/{regular}",
        "bans": f"{guild}/bans?limit=1000",
        "invites": f"{guild}/invites",
        "an invite with counts": f"/invites/{manifest.invites[0]}?with_counts=true",
        "audit log by a rare action": f"{guild}/audit-logs?action_type=1",
        "audit log by user": f"{guild}/audit-logs?user_id={regular}",
        "undoable actions": f"{guild}/actions?user_id={manifest.users['bot']}&seconds={WEEK_S}",
        "prune count": f"{guild}/prune?days=30",
        "prunable members": f"{guild}/prune/members?days=30",
        "permissions of a role": f"{guild}/permissions?role_id={role}",
        "active threads": f"{guild}/threads/active",
        "archived threads": f"{forum}/threads/archived/public",
        "forum page": f"{forum}/threads/search",
        "forum search": f"{forum}/threads/search?name=nothing&tag={manifest.tags[0]}",
        "forum filter, unanswered": f"{forum}/threads/search?status=unanswered",
        "forum filter, open": f"{forum}/threads/search?status=open",
        "forum filter, solved": f"{forum}/threads/search?status=solved",
        "forum search in texts": f"{forum}/threads/search?text={word}",
        "forum search for similar posts": f"{forum}/threads/search?similar_to={title}",
        "latest messages": f"{general}/messages?limit=100",
        "old messages": f"{general}/messages?around={manifest.old_message}",
        "message count": f"{general}/messages/count?after={manifest.old_message}",
        "voters": f"{general}/polls/{manifest.poll}/answers/1?limit=100",
        "search for a common word": f"{guild}/messages/search?content={word}",
        "search without a match": f"{guild}/messages/search?content=nothing",
        "search by author": f"{guild}/messages/search?author_id={regular}",
    }
    by_busy_member = {
        "global search": f"/users/@me/messages/search?content={word}",
        "global search suggestions": "/users/@me/messages/search/users?query=nobody",
        "unread states": f"{guild}/unread-states",
        "recent mentions": "/users/@me/mentions",
        "communities": "/users/@me/guilds?with_counts=true",
        "DMs": "/users/@me/channels",
        "friends": "/users/@me/relationships",
        "presences of friends": "/users/@me/presences",
        "a profile": f"/users/{manifest.crowd[0]}/profile?with_mutual_guilds=true",
    }
    for who, paths in (("owner", by_owner), ("busy", by_busy_member)):
        for name, path in paths.items():
            yield _request(probe, f"read {name}", who, f"GET {path}")


def _posts(probe: Probe) -> Iterator[Action]:
    manifest, request = probe.manifest, partial(_request, probe)
    general = f"/channels/{manifest.channels[0]}"
    post, popular = f"POST {general}/messages", f"{general}/messages/{manifest.popular_message}"
    role_mention = {"content": f"<@&{manifest.roles[0]}>"}
    thread = f"POST /channels/{manifest.archived_threads[0]}/messages"
    forum_post = {"name": "Question", "message": role_mention}
    yield request("mention everyone", "owner", post, {"content": "@everyone"})
    yield request("mention the common role", "owner", post, role_mention)
    yield request("post in an archived thread", "member", thread, {"content": "Hello"})
    yield request(
        "post in the forum", "owner", f"POST /channels/{manifest.forum}/threads", forum_post
    )
    yield request("add a popular reaction", "member", f"PUT {popular}/reactions/👍/@me")
    yield request("clear popular reactions", "owner", f"DELETE {popular}/reactions")
    yield request("end a popular poll", "owner", f"POST {general}/polls/{manifest.poll}/expire")
    yield request("mark the community as read", "busy", f"POST /guilds/{manifest.guild}/ack")
    yield request("rename the busy member", "busy", "PATCH /users/@me", {"global_name": "Renamed"})
    newcomer = {"username": "newcomer", "password": PASSWORD, "invite": manifest.invites[0]}
    yield request("register with an invite", "member", "POST /auth/register", newcomer)

    async def go_idle() -> None:
        gateway = probe.clients["busy"].gateway
        assert gateway is not None
        await gateway.send(3, {"status": "idle", "activities": [], "afk": False, "since": 0})

    yield Action("change the busy member's status", go_idle)


def _moves(probe: Probe) -> Iterator[Action]:
    manifest, call = probe.manifest, partial(probe.call, "owner")
    general = f"/channels/{manifest.channels[0]}/messages"

    async def move_and_undo(target_id: int, name: str) -> None:
        page = await call("GET", f"{general}?limit=100")
        older = await call("GET", f"{general}?before={page[-1]['id']}&limit=100")
        ids = [each["id"] for each in (*page, *older) if _is_movable(each)][:MOVE_SIZE]
        body = {"channel_id": str(target_id), "name": name, "messages": ids}
        body |= {
            "applied_tags": [str(manifest.tags[0])],
            "accepted_warnings": get_args(MoveWarning),
        }
        moved = await call("POST", f"{general}/move", body)
        undo = {"action_ids": [moved["action_id"]]}
        await call("POST", f"/guilds/{manifest.guild}/actions/undo", undo)

    for place, target_id in ("thread", manifest.channels[0]), ("post", manifest.forum):
        yield Action(
            f"move 100 messages to a {place} and back", partial(move_and_undo, target_id, place)
        )


def _is_movable(message: dict[str, Any]) -> bool:
    """Leave out the popular messages too, whose reactions and votes exceed the limit."""
    marks = sum(reaction["count"] for reaction in message.get("reactions", ()))
    is_plain = message["type"] in (0, 19) and "thread" not in message and "poll" not in message
    return is_plain and marks <= MAX_MOVED_MARKS


async def _use_role_menu(probe: Probe, style: str) -> None:
    """Post a menu with two exclusive roles, and let the crowd switch between them."""
    channel_id, emojis = probe.manifest.channels[0], ("🍎", "🐳")
    call, messages = partial(probe.call, "owner"), f"/channels/{channel_id}/messages"
    roles = f"/guilds/{probe.manifest.guild}/roles"
    role_ids = [(await call("POST", roles, {"permissions": 0}))["id"] for _ in emojis]
    message = await call("POST", messages, {"content": "Pick"})
    options = [
        {"role_id": id, "emoji": {"name": name}} for id, name in zip(role_ids, emojis, strict=True)
    ]
    menu = {"style": style, "single_select": True, "options": options}
    await call("PUT", f"{messages}/{message['id']}/role-menu", menu)

    async def click(number: int) -> None:
        turn, index = divmod(number, len(probe.crowd))
        client, choice = probe.crowd[index], turn % 2
        if style == "reactions":
            path = f"{messages}/{message['id']}/reactions/{emojis[choice]}/@me"
            response = await client.call("PUT", path)
        else:
            custom_id = f"role-menu:{role_ids[choice]}"
            body = {
                "type": 3,
                "application_id": message["author"]["id"],
                "channel_id": str(channel_id),
                "message_id": message["id"],
                "data": {"component_type": 2, "custom_id": custom_id, "values": ["on"]},
            }
            response = await client.post("/interactions", body)
        if response.status >= 300:
            raise BenchmarkError(f"a click on a role menu: {response.status} {response.body}")

    async with asyncio.TaskGroup() as clicks:
        for number in range(MENU_CLICKS):
            clicks.create_task(click(number))
            await asyncio.sleep(MENU_CLICKS_S / MENU_CLICKS)


def _role_menus(probe: Probe) -> Iterator[Action]:
    for style in "buttons", "reactions":
        name = f"{MENU_CLICKS:,} clicks on a role menu's {style}"
        yield Action(name, partial(_use_role_menu, probe, style))


def _edits(probe: Probe) -> Iterator[Action]:
    manifest = probe.manifest
    guild, role = f"/guilds/{manifest.guild}", str(manifest.roles[0])

    def edit(name: str, request: str, body: object = None) -> Action:
        return _request(probe, name, "owner", request, body)

    everyone = f"PATCH {guild}/roles/{manifest.guild}"
    blind = str(DEFAULT_PERMISSIONS & ~P.VIEW_CHANNEL)
    dry_run = f"POST {guild}/permissions/dry-run"
    change = {"change": "role", "role_id": str(manifest.guild), "permissions": blind}
    yield edit("preview hiding all channels", dry_run, change)
    yield edit(
        "preview deleting the common role", dry_run, {"change": "delete_role", "role_id": role}
    )
    yield edit("hide all channels", everyone, {"permissions": blind})
    yield edit("hide all channels, undo", everyone, {"permissions": str(DEFAULT_PERMISSIONS)})
    yield edit("hoist the common role", f"PATCH {guild}/roles/{role}", {"hoist": True})
    target = {"target_id": str(manifest.roles[-1])}
    yield edit("move the common role", f"POST {guild}/roles/{role}/move", target)
    yield edit("create a role", f"POST {guild}/roles", {"name": "new"})
    overwrite = f"/channels/{manifest.forum}/permissions/{role}"
    yield edit("hide the forum", f"PUT {overwrite}", {"type": 0, "deny": str(P.VIEW_CHANNEL)})
    yield edit("hide the forum, undo", f"DELETE {overwrite}")
    yield edit(
        "remove the forum's tags", f"PATCH /channels/{manifest.forum}", {"available_tags": []}
    )
    order = [{"id": str(id), "position": i} for i, id in enumerate(manifest.channels[::-1])]
    yield edit("reorder all channels", f"PATCH {guild}/channels", order)
    yield edit("create a channel", f"POST {guild}/channels", {"name": "new"})
    yield edit("rename the community", f"PATCH {guild}", {"name": "New Town"})
    yield edit("create a template", f"POST {guild}/templates", {"name": "Town"})
    keywords = {"keyword_filter": [manifest.words[0]]}
    rule = {"name": "Words", "event_type": 1, "trigger_type": 1, "trigger_metadata": keywords}
    yield edit("preview an AutoMod rule", f"POST {guild}/auto-moderation/dry-run", rule)
    retention = {"message_days": 1000, "file_days": 1000, "audit_log_days": 1000}
    yield edit("preview retention", f"POST {guild}/retention/preview", retention)
    yield edit("set retention", f"PUT {guild}/retention", retention)
    yield edit("read pending retention", f"GET {guild}/retention/pending")


def _operator(probe: Probe) -> Iterator[Action]:
    guild = {"guild": str(probe.manifest.guild)}
    reads = {
        "show_stats": None,
        "list_users": {},
        "list_guilds": {},
        "find_accounts": {"query": "nobody"},
        "show_account": {"user": "busy"},
        "show_guild": guild,
        "measure_guild": guild,
        "list_members_as_operator": guild | {"query": "nobody"},
        "list_roles_as_operator": guild,
        "list_bans_as_operator": guild,
        "check_storage": None,
    }
    writes = {
        "create_backup": {"directory": str(probe.server.data.with_name("backup"))},
        "compact_storage": {},
    }
    for operations, windows in ((reads, READ_WINDOWS), (writes, WRITE_WINDOWS)):
        for name, body in operations.items():
            yield Action(f"operator: {name}", partial(probe.admin, name, body), windows)

    async def rebuild_search() -> None:
        await probe.admin("rebuild_search")
        path = f"/guilds/{probe.manifest.guild}/messages/search?content=nothing"
        while "total_results" not in await probe.call("owner", "GET", path):  # noqa: ASYNC110
            await asyncio.sleep(0.5)

    yield Action("operator: rebuild_search", rebuild_search)


def _exports(probe: Probe) -> Iterator[Action]:
    async def export_as_owner() -> None:
        path = f"/guilds/{probe.manifest.guild}/export"
        export = await probe.call("owner", "POST", path, {"password": PASSWORD})
        while not export.get("download_url"):
            if export["status"] == FAILED:
                raise BenchmarkError("the owner's export failed")
            await asyncio.sleep(0.5)
            export = await probe.call("owner", "GET", path)

    yield Action(OWNER_EXPORT, export_as_owner)
    guild = {"guild": str(probe.manifest.guild)}
    yield Action(OPERATOR_EXPORT, partial(probe.admin, "export_guild", guild))
    for name in ("regular", "busy"):
        export = partial(probe.admin, "export_user", {"user": name})
        yield Action(f"export the data of {name}", export)


def _feeds(probe: Probe) -> Iterator[Action]:
    channels, port = probe.manifest.channels, free_port()
    count = min(FEEDS, 10 * len(channels))
    text = f"<description>{'Some words about clay. ' * 80}</description>"
    started = time.time()

    async def add() -> None:
        for index in range(count):
            path = f"/channels/{channels[index % len(channels)]}/feeds"
            await probe.call(
                "owner", "POST", path, {"url": f"http://127.0.0.1:{port}/feed?n={index}"}
            )

    async def check(newest: int) -> None:
        async with serve_feeds(port) as site:
            numbers = range(newest, newest - 20, -1)
            site.pages["/feed"] = rss(*(item(str(n), started + n, more=text) for n in numbers))
            await probe.command("skip 1200")
            await probe.command(f"feeds {site.host}")
        feeds = await probe.call("owner", "GET", f"/guilds/{probe.manifest.guild}/feeds")
        if len(site.log) != count or not all(feed["checked_at"] for feed in feeds):
            raise BenchmarkError(f"{count} feeds have sent {len(site.log)} requests")

    async def post() -> None:
        await check(1)
        (message,) = await probe.call("owner", "GET", f"/channels/{channels[0]}/messages?limit=1")
        if "webhook_id" not in message:
            raise BenchmarkError("a feed has not posted its entry")

    yield Action("feeds, adding them", add)
    yield Action("feeds, first check", partial(check, 0))
    yield Action("feeds, all unchanged", partial(check, 0))
    yield Action("feeds, all with a new entry", post)


def _removals(probe: Probe) -> Iterator[Action]:
    manifest, users = probe.manifest, probe.manifest.users
    guild = f"/guilds/{manifest.guild}"

    def undone(name: str, request: str, body: object = None) -> Iterator[Action]:
        first = first_id(int(time.time() * 1000))

        async def undo() -> None:
            query = f"user_id={users['owner']}&limit=1000"
            listed = await probe.call("owner", "GET", f"{guild}/actions?{query}")
            ids = [action["id"] for action in listed["actions"] if int(action["id"]) >= first]
            await probe.call("owner", "POST", f"{guild}/actions/undo", {"action_ids": ids})

        yield _request(probe, name, "owner", request, body)
        yield Action(f"{name}, undo", undo)

    week = {"delete_message_seconds": WEEK_S}
    many = {"user_ids": [str(id) for id in manifest.crowd[-BULK_SIZE:]]}
    on_many = f"POST {guild}/members/actions"
    give_role = {"action": "give_role", "role_id": str(manifest.roles[-1])}
    yield from undone("ban the spammer", f"PUT {guild}/bans/{users['spammer']}", week)
    yield from undone("give a role to many", on_many, many | give_role)
    yield from undone(
        "time out many", on_many, many | {"action": "timeout", "duration_seconds": 3600}
    )
    yield from undone("ban many", f"POST {guild}/bulk-ban", many | week)
    yield from undone("ban the regular", f"PUT {guild}/bans/{users['regular']}", week)
    yield from undone("delete the common role", f"DELETE {guild}/roles/{manifest.roles[0]}")
    yield from undone("delete a category", f"DELETE /channels/{manifest.categories[1]}")
    yield from undone("delete the busiest channel", f"DELETE /channels/{manifest.channels[0]}")
    yield from undone("delete the forum", f"DELETE /channels/{manifest.forum}")
    yield from undone("prune", f"POST {guild}/prune", {"days": 30})


def _jobs(probe: Probe) -> Iterator[Action]:
    async def skip_a_week() -> None:
        await probe.command(f"skip {WEEK_S + 86_400}")
        await probe.admin("confirm_clock")

    for name in JOBS:
        yield Action(f"job {name}", partial(probe.command, f"job {name}"), READ_WINDOWS)
    yield Action("a week later", skip_a_week, required=True)
    for name in JOBS:
        run = partial(probe.command, f"job {name}")
        yield Action(f"job {name}, a week later", run, READ_WINDOWS)


def _endings(probe: Probe) -> Iterator[Action]:
    async def delete_account(name: str) -> None:
        await probe.clients[name].close()
        probe.clients[name].gateway = None
        await probe.admin("delete_user", {"user": name, "purge": True})

    async def delete_community() -> None:
        guild = {"guild": str(probe.manifest.guild)}
        await probe.admin("delete_guild_as_operator", guild)
        await probe.write_during(probe.admin("erase_guild_as_operator", guild))

    for name in ("regular", "busy"):
        yield Action(f"delete the account of {name}", partial(delete_account, name))
    yield Action(DELETE_COMMUNITY, delete_community)
    yield Action("reclaim memory afterward", partial(probe.command, "reclaim"))
