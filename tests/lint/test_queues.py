"""Work that people share waits in a `FairQueue`, or there is a reason why it needs no turns.

See "Taking turns" in docs/develop/design/overload.md.
"""

import re
from collections import Counter

from tests.support.paths import ROOT

QUEUE = re.compile(
    r"\b(?:R?Lock|(?:Bounded)?Semaphore|Condition|(?:Simple|Priority|Lifo)?Queue(?:\[[^]]+\])?"
    r"|(?:Thread|Process)PoolExecutor)\(|\bThread\(\s*target|\(asyncio\.Lock\)"
)
DEFAULT_POOL = re.compile(r"\bto_thread\b|run_in_executor\(None")

EXEMPT = {
    "commands/": "a command line has one user",
    "server/": "the operator's jobs, each of which runs once at a time",
    "net/bot_relay/": "the relay serves one bot",
    "store/backups/": "one backup runs at a time",
    "store/repair/": "the server is stopped",
    "store/transfer/": "the server is stopped",
    "util/fair_queue.py": "the fair queue itself",
}

QUEUES = {
    "a `FairQueue` comes first": """
        runtime/call_state.py:2 net/outbound/policy.py
    """,
    "takes turns in its own way, which the design page describes": """
        net/tls/handshake_threads.py runtime/state/feeds.py:4
    """,
    "never waited for: a request is refused when all slots are taken": """
        net/rest/archive/routes.py:3
    """,
    "belongs to one session, key, community or task, so it holds up nobody else": """
        actions/messages/copy_sync.py actions/messages/global_search.py actions/messages/undo.py
        actions/webhooks/crossposts.py net/cluster/huge_guilds/list_server.py
        net/cluster/huge_guilds/replicas.py net/gateway/ready_guild.py net/gateway/session_mover.py
        runtime/state/automod.py util/child_process.py util/zip_writer.py
    """,
    "each task is one page, batch or chunk of bounded size, and requests are rate limited": """
        net/cluster/sessions/callers.py runtime/state/claims.py:3 store/cassandra/queries.py
        store/files/disk.py:3 store/messages/reader.py:2 store/sql/database.py:3
    """,
    "everybody who waits is served by the same write": """
        actions/notifications/notifier.py net/cluster/sessions/journal.py
        runtime/caches/read_states.py runtime/counters.py:2 runtime/state/interactions.py
        store/messages/writer.py:2 util/batches.py
    """,
    "everybody who waits needs the same result, which is then cached": """
        net/outbound/push/fcm.py net/outbound/trust.py net/rest/identity.py net/voice/gateway.py
        runtime/caches/keywords.py runtime/state/auth.py store/broker/subscription.py
        store/files/presigned.py
    """,
    "a background job that follows the journal in order, a batch at a time": """
        runtime/state/mentions.py runtime/state/messages.py runtime/state/search.py
        store/search/fts.py:2 store/search/shards.py:2
    """,
    "only operators start imports and bridges": """
        actions/imports/authors.py actions/imports/bridge/link.py actions/imports/bridge/service.py
        actions/imports/converter.py actions/imports/job.py:2 net/outbound/discord/bridge.py
        net/outbound/discord/rate_limits.py runtime/state/imports.py:2
        store/imports/file_source.py:2 store/imports/import_folder.py
    """,
    "the server's own upkeep, which no member starts": """
        net/cluster/bus/recovery.py:2 net/cluster/leader_service.py net/cluster/leadership.py:3
        net/outbound/upnp.py net/workers/leader.py runtime/stamps.py runtime/state/alerts.py
        runtime/state/files.py runtime/state/stamps.py sfu/transport/turn_probe.py
        store/cassandra/connection.py store/files/scrub.py store/location.py
        store/sql/postgres_connection.py:4
    """,
}
"""The files with locks, queues, threads or pools, with their number if it isn't one."""

DEFAULT_POOL_USERS = {
    "a short wait for the disk": """
        actions/imports/guild_exports.py actions/operator/export_files.py
        actions/operator/stamps.py net/gateway/saved_sessions.py net/outbound/releases.py
        net/rest/app.py runtime/disk_space.py runtime/state/stamps.py
    """,
    "once per process, or started by an operator": """
        actions/oauth/openid.py actions/operator/statistics.py net/cluster/addresses.py
        net/outbound/push/web_push.py net/outbound/trust.py
    """,
    "milliseconds, between two round trips to another server": """
        net/outbound/oidc.py net/outbound/smtp.py
    """,
}
"""The files that handle requests, and use asyncio's thread pool instead of `compute_threads`."""


def count_matches(pattern: re.Pattern[str], *layers: str) -> Counter[str]:
    base, found = ROOT / "hearth", Counter[str]()
    for layer in layers:
        for path in (base / layer).rglob("*.py"):
            name = str(path.relative_to(base))
            if not name.startswith(tuple(EXEMPT)):
                found[name] = len(pattern.findall(path.read_text()))
    return +found


def count_listed(table: dict[str, str]) -> Counter[str]:
    entries = (entry.partition(":") for entries in table.values() for entry in entries.split())
    return Counter({name: int(count or 1) for name, _, count in entries})


def test_each_queue_is_fair_or_has_a_reason() -> None:
    found = count_matches(QUEUE, "actions", "net", "runtime", "sfu", "store", "util")
    listed = count_listed(QUEUES)
    assert dict(found) == dict(listed), "Use a `FairQueue`, or list the file under its reason."


def test_requests_do_not_compute_in_the_default_thread_pool() -> None:
    found = count_matches(DEFAULT_POOL, "actions", "net", "runtime")
    listed = count_listed(DEFAULT_POOL_USERS)
    assert set(found) == set(listed), "Use `compute_threads`, or list the file under its reason."
