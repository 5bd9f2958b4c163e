"""The names of all results, by key and in the order of RESULTS.md."""

from typing import NamedTuple


class MetricLabel(NamedTuple):
    """A result's columns in RESULTS.md. The unit × marks a ratio to the peer in `measure`."""

    area: str
    scenario: str
    measure: str
    unit: str


_FAN_OUT = "one message to {} sessions"
_THREADS = "{} opens a community with 1,000 active and 50,000 archived threads"
_CLICKS = "200 clicks/s, each answered with {}"
_IMPORT = "import of 1 million messages, during 50 messages/s to 100 users"
_BIG = "10 million messages, 50,000 members"
_FAILURES = "200 random failures; clients on all nodes"
_OUTAGES = ("kill", "is killed"), ("freeze", "hangs"), ("cut", "is partitioned")
_PACED = "600 guilds on {}, 20 messages/s per node"
_COSTS = "CPU of leaders / workers / Cassandra / PostgreSQL / Valkey"
_TUNNEL = "HTTPS only, {}: Chromium / Firefox"
_CALL = "30 users, 8 speaking, separate voice process"

METRICS = {
    "fanout1000": MetricLabel(
        "fan-out", _FAN_OUT.format("1,000"), "CPU per delivery / C program", "×"
    ),
    "fanout5000": MetricLabel(
        "fan-out", _FAN_OUT.format("5,000"), "CPU per delivery / C program", "×"
    ),
    "fanout5000.plain": MetricLabel(
        "fan-out", _FAN_OUT.format("5,000"), "CPU per delivery / plain Python protocol", "×"
    ),
    "throughput": MetricLabel(
        "fan-out", "4 users posting to 1,000 sessions", "deliveries per second / InspIRCd", "×"
    ),
    "throughput.cpu": MetricLabel(
        "fan-out", "4 users posting to 1,000 sessions", "CPU per delivery / InspIRCd", "×"
    ),
    "ejabberd": MetricLabel(
        "fan-out", "4 users posting to 1,000 sessions", "deliveries per second / ejabberd", "×"
    ),
    "ejabberd.cpu": MetricLabel(
        "fan-out", "4 users posting to 1,000 sessions", "CPU per delivery / ejabberd", "×"
    ),
    "ejabberd.one": MetricLabel(
        "fan-out", "1 user posting to 1,000 sessions", "deliveries per second / ejabberd", "×"
    ),
    "ejabberd.ack": MetricLabel(
        "fan-out", "10 messages/s to 1,000 sessions", "ack p99 / ejabberd", "×"
    ),
    "latency": MetricLabel(
        "fan-out", "10 messages/s to 1,000 sessions", "delivery p99 / C program", "×"
    ),
    "stall": MetricLabel(
        "fan-out", "a client that never reads", "latency of others (upper 95% bound)", "×"
    ),
    "stall.memory": MetricLabel("fan-out", "a client that never reads", "extra memory", "KiB"),
    "acks": MetricLabel("posting", "1,000 messages/s in 100 channels", "ack p99", "ms"),
    "acks.bare": MetricLabel(
        "posting", "a bare durable server under the same load", "ack p99", "ms"
    ),
    "acks.ratio": MetricLabel(
        "posting", "1,000 messages/s in 100 channels", "ack p99 / bare durable server", "×"
    ),
    "acks.readers": MetricLabel(
        "posting", "the same, while 4 connections read history", "ack p99 / no readers", "×"
    ),
    "acks.pages": MetricLabel(
        "posting", "the same, while 4 connections read history", "ack p99", "ms"
    ),
    "notify": MetricLabel(
        "posting", "20 messages/s, 10,000 users to notify", "ack p99 / without notifications", "×"
    ),
    "notify.push": MetricLabel(
        "posting", "mention of an offline user", "request to the push service p99", "ms"
    ),
    "http.post": MetricLabel(
        "posting", "32 connections", "requests per second / empty aiohttp", "×"
    ),
    "webhook": MetricLabel(
        "posting", "a webhook, 32 connections", "posts per second / a bot's", "×"
    ),
    "webhook.wait": MetricLabel(
        "posting", "a webhook with `wait`, 32 connections", "posts per second / a bot's", "×"
    ),
    "threads": MetricLabel("login", _THREADS.format("a user"), "time / without threads", "×"),
    "threads.first": MetricLabel(
        "login", _THREADS.format("after startup, the first user"), "time / without threads", "×"
    ),
    "threads.bot": MetricLabel("login", _THREADS.format("a bot"), "time / without threads", "×"),
    "automod": MetricLabel(
        "posting", "1,000 keywords, 10 patterns, 700 characters", "added CPU", "µs"
    ),
    "automod.quiet": MetricLabel(
        "posting", "the same, one post at a time", "added response time", "µs"
    ),
    "raid": MetricLabel("posting", "1,000 joins in a minute", "time until protection begins", "s"),
    "raid.posting": MetricLabel(
        "posting", "1,000 joins in a minute", "delivery p99 / without joins", "×"
    ),
    "import": MetricLabel("posting", _IMPORT, "duration, with check and search index", "s"),
    "import.memory": MetricLabel("posting", _IMPORT, "peak memory", "MB"),
    "import.posting": MetricLabel(
        "posting", _IMPORT, "ack p99 / without import, even intervals", "×"
    ),
    "import.posting.random": MetricLabel("posting", _IMPORT, "the same, random intervals", "×"),
    "click": MetricLabel("bots", _CLICKS.format("a new message"), "click-to-response p99", "ms"),
    "click.update": MetricLabel("bots", _CLICKS.format("an edit"), "click-to-response p99", "ms"),
    "click.ephemeral": MetricLabel(
        "bots", _CLICKS.format("an ephemeral message"), "click-to-response p99", "ms"
    ),
    "log.many": MetricLabel(
        "posting", "message log, 64 records waiting", "records per second / one commit each", "×"
    ),
    "log.single": MetricLabel(
        "posting", "message log, one record", "latency p50 / bare commit", "×"
    ),
    "push": MetricLabel(
        "notifications", "Web Push to one service", "requests per CPU second / pywebpush", "×"
    ),
    "push.rate": MetricLabel(
        "notifications", "Web Push to one service", "requests per CPU second", "/s"
    ),
    "http.get": MetricLabel(
        "reading", "50 messages, 32 connections", "requests per second / empty aiohttp", "×"
    ),
    "year.search": MetricLabel(
        "reading", "search in 1 million messages, 200 new ones/s", "response p95", "ms"
    ),
    "year.search.kinds": MetricLabel(
        "reading", "the slowest kinds of search", "response p95", "ms"
    ),
    "year.search.ack": MetricLabel("posting", "200 messages/s during searches", "ack p99", "ms"),
    "ready.bot": MetricLabel("login", "bot, community of 10,000 members", "CPU", "ms"),
    "ready.user": MetricLabel("login", "user, community of 10,000 members", "CPU", "ms"),
    "ready.pause": MetricLabel(
        "login", "community of 10,000 members", "longest event loop stall", "ms"
    ),
    "roles.some": MetricLabel(
        "permissions", "role of 15 members, 200 channels", "longest event loop stall", "ms"
    ),
    "roles.all": MetricLabel(
        "permissions", "role of 3,000 members, 200 channels", "longest event loop stall", "ms"
    ),
    "members.page": MetricLabel("members page", "100,000 members", "first page", "ms"),
    "members.search": MetricLabel("members page", "100,000 members", "search", "ms"),
    "members.active": MetricLabel(
        "members page", "100,000 members", "filter by last activity", "ms"
    ),
    "members.pause": MetricLabel(
        "members page", "100,000 members", "longest event loop stall", "ms"
    ),
    "console.page": MetricLabel("console", "100,000 accounts", "first page", "ms"),
    "console.search": MetricLabel("console", "100,000 accounts", "search", "ms"),
    "console.pause": MetricLabel("console", "100,000 accounts", "longest event loop stall", "ms"),
    "overfill.cpu": MetricLabel(
        "limits", "every field overfilled", "CPU of the worst request", "ms"
    ),
    "overfill.memory": MetricLabel(
        "limits", "every field overfilled", "memory of the worst request", "MB"
    ),
    "rss": MetricLabel("memory", "idle", "resident memory", "MB"),
    "voiceprocess.idle": MetricLabel(
        "memory", "idle, separate voice process", "resident memory", "MB"
    ),
    "idle.plain": MetricLabel("memory", "10,000 sessions", "memory per session", "KiB"),
    "idle.zlib": MetricLabel(
        "memory", "10,000 sessions with zlib-stream", "memory per session", "KiB"
    ),
    "certificate": MetricLabel(
        "certificates", "renewal by a test CA", "until the new certificate is served", "s"
    ),
    "successor": MetricLabel("workers", "leader is killed", "chat downtime", "s"),
    "townworkers": MetricLabel(
        "workers", "the same with 100,000 accounts, 10,000 online", "chat downtime", "s"
    ),
    "crowd": MetricLabel("workers", "100,000 users log in at once", "until all are connected", "s"),
    "crowd.memory": MetricLabel("workers", "100,000 users are logged in", "memory", "MB"),
    "crowd.message": MetricLabel(
        "workers", "100,000 users are logged in", "delivering one message to all", "s"
    ),
    "media.up": MetricLabel("files", "upload of 100 MB", "extra memory", "MB"),
    "media.down": MetricLabel("files", "download of 100 MB", "extra memory", "MB"),
    "media.rate": MetricLabel("files", "upload of 100 MB", "speed, flushed to disk", "MB/s"),
    "start.cold": MetricLabel("start", f"after kill -9, {_BIG}, cold cache", "until ready", "s"),
    "start.cold.user": MetricLabel(
        "start", f"after kill -9, {_BIG}, cold cache", "until a user is logged in", "s"
    ),
    "start.cold.bot": MetricLabel(
        "start", f"after kill -9, {_BIG}, cold cache", "until a bot has the community", "s"
    ),
    "start": MetricLabel("start", f"after kill -9, {_BIG}", "until ready", "s"),
    "start.user": MetricLabel("start", f"after kill -9, {_BIG}", "until a user is logged in", "s"),
    "start.bot": MetricLabel(
        "start", f"after kill -9, {_BIG}", "until a bot has the community", "s"
    ),
    "package.first": MetricLabel(
        "start", "executable, first start with unpacking", "until ready", "s"
    ),
    "package.start": MetricLabel(
        "start", "executable, later starts", "until ready / checkout", "×"
    ),
    "package.size": MetricLabel("size", "executable with cluster drivers", "file", "MB"),
    "package.unpacked": MetricLabel("size", "executable with cluster drivers", "unpacked", "MB"),
    "room30.janus": MetricLabel("voice", "30 users talking", "CPU per packet / Janus", "×"),
    "room30.us": MetricLabel("voice", "30 users talking", "CPU per packet", "µs"),
    "room30.lost": MetricLabel("voice", "30 users talking", "lost packets", "packets"),
    "room30.delay": MetricLabel("voice", "30 users talking", "delay p50, p99 / Janus", "×"),
    "viewers50.janus": MetricLabel(
        "voice", "one video to 50 viewers", "CPU per packet / Janus", "×"
    ),
    "viewers50.us": MetricLabel("voice", "one video to 50 viewers", "CPU per packet", "µs"),
    "viewers50.lost": MetricLabel("voice", "one video to 50 viewers", "lost packets", "packets"),
    "viewers50.delay": MetricLabel(
        "voice", "one video to 50 viewers", "delay p50, p99 / Janus", "×"
    ),
    "capacity.audio": MetricLabel("voice", "audio, one core", "packets sent without loss", "1/s"),
    "capacity.audio.lost": MetricLabel(
        "voice", "audio, about half a core", "lost packets", "packets"
    ),
    "capacity.video": MetricLabel("voice", "video, one core", "packets sent without loss", "1/s"),
    "capacity.video.lost": MetricLabel(
        "voice", "video, about half a core", "lost packets", "packets"
    ),
    "voiceprocess.us": MetricLabel("voice", _CALL, "CPU per packet / one process", "×"),
    "voiceprocess.lost": MetricLabel("voice", _CALL, "lost packets", "packets"),
    "voiceprocess.memory": MetricLabel("voice", _CALL, "memory", "MB"),
    "beside": MetricLabel(
        "voice", "calls use half a core, 20 messages/s to 100 users", "ack p99", "ms"
    ),
    "participant.rss": MetricLabel("voice", "channel of 200 users", "memory per user", "KiB"),
    "voice.rss": MetricLabel("voice", "first call", "resident memory", "MB"),
    "join": MetricLabel(
        "voice", "joining a channel with an active speaker", "click to first sound", "ms"
    ),
    "tunnel.join": MetricLabel("voice", _TUNNEL.format("first join"), "click to first sound", "s"),
    "tunnel.delay": MetricLabel(
        "voice", _TUNNEL.format("40 ms round trip"), "mouth-to-ear delay", "ms"
    ),
    "tunnel.extra": MetricLabel(
        "voice", _TUNNEL.format("40 ms round trip"), "delay added to WebRTC's", "ms"
    ),
    "tunnel.intact": MetricLabel("voice", _TUNNEL.format("no loss"), "tones played intact", "%"),
    "tunnel.stall": MetricLabel(
        "voice", _TUNNEL.format("2 s stall"), "time back to normal delay", "s"
    ),
    "tunnel.loss.intact": MetricLabel(
        "voice", _TUNNEL.format("2% loss"), "tones played intact", "%"
    ),
    "tunnel.loss.delay": MetricLabel(
        "voice", _TUNNEL.format("2% loss"), "mouth-to-ear delay p95", "ms"
    ),
    "tunnel.narrow.intact": MetricLabel(
        "voice", _TUNNEL.format("screen share at 500 kbit/s"), "tones played intact", "%"
    ),
    "tunnel.narrow.delay": MetricLabel(
        "voice", _TUNNEL.format("screen share at 500 kbit/s"), "mouth-to-ear delay p95", "ms"
    ),
    "echo.off": MetricLabel("voice", _TUNNEL.format("echo cancellation off"), "echo loss", "dB"),
    "echo.default": MetricLabel("voice", _TUNNEL.format("default speaker"), "echo loss", "dB"),
    "echo.speaker": MetricLabel("voice", _TUNNEL.format("another speaker"), "echo loss", "dB"),
    "echo.android": MetricLabel(
        "voice", "HTTPS only, simulated Android: 100% / 150% volume", "echo loss", "dB"
    ),
    "dave.gap": MetricLabel("voice", "encrypted call of 25", "audio gap per join or leave", "ms"),
    "dave.join": MetricLabel(
        "voice", "encrypted call of 25", "click to first sound / unencrypted", "×"
    ),
    "dave.cpu": MetricLabel("voice", "encrypted call of 25", "CPU per packet / unencrypted", "×"),
    "ring": MetricLabel("voice", "a user starts speaking", "sound to speaking indicator", "ms"),
    "taken": MetricLabel(
        "voice", "permission to speak is revoked", "longest time until silence", "ms"
    ),
    "taken.apart": MetricLabel(
        "voice", "the same, separate voice process", "longest time until silence", "ms"
    ),
    "back.stop": MetricLabel(
        "voice", "server restarts", "longest time until all hear each other", "s"
    ),
    "back.kill": MetricLabel(
        "voice", "server is killed", "longest time until all hear each other", "s"
    ),
    "back.process": MetricLabel(
        "voice", "voice process is killed", "longest time until all hear each other", "s"
    ),
    **{
        f"gap.{whose}.{outage}": MetricLabel(
            "voice", f"{node} {how}; clients on another node", "audio gap: bots / browser", "s"
        )
        for whose, node in (("room", "voice node"), ("owner", "leader"))
        for outage, how in (
            ("kill", "is killed"),
            ("freeze", "hangs"),
            ("cut", "is partitioned"),
            ("stop", "shuts down cleanly"),
        )
    },
    **{
        f"gap.own.{whose}.{outage}": MetricLabel(
            "voice", f"{node} {how}; browser connected to it via HAProxy", "audio gap", "s"
        )
        for whose, node in (("room", "voice node"), ("owner", "leader"))
        for outage, how in _OUTAGES
    },
    "burst": MetricLabel("voice", "10% loss for 3 s", "longest video freeze", "s"),
    "outage.kill": MetricLabel("cluster", "leader is killed", "chat downtime", "s"),
    "outage.freeze": MetricLabel("cluster", "leader freezes", "chat downtime", "s"),
    "outage.cut": MetricLabel("cluster", "leader is partitioned", "chat downtime", "s"),
    "outage.stop": MetricLabel("cluster", "leader shuts down cleanly", "chat downtime", "s"),
    "outage.other": MetricLabel("cluster", "another node freezes", "chat downtime", "s"),
    **{
        f"pause.own.{whose}.{outage}": MetricLabel(
            "cluster",
            f"{node} {how}; browser connected to it via HAProxy",
            "read / write downtime",
            "s",
        )
        for whose, node in (("other", "another node"), ("owner", "leader"))
        for outage, how in _OUTAGES
    },
    "failures.text": MetricLabel("cluster", _FAILURES, "longest chat downtime", "s"),
    "failures.voice": MetricLabel("cluster", _FAILURES, "longest gap in a call", "s"),
    "failures.sessions": MetricLabel(
        "cluster", _FAILURES, "sessions lost on other nodes", "sessions"
    ),
    "upgrades": MetricLabel(
        "cluster", "an hour of upgrades; two bots and a browser", "client-visible errors", "faults"
    ),
    "settling": MetricLabel(
        "cluster", "100 simulated nodes, 10% loss", "membership convergence", "s"
    ),
    **{
        f"{key}.{part}": MetricLabel("cluster", scenario, measure, unit)
        for key, scenario in (
            ("town", "100,000 accounts, 10,000 online on 3 workers"),
            ("city", "500,000 accounts, 50,000 online on 3 workers"),
            ("hundred", "10,000 accounts, 1,000 online on 100 workers"),
        )
        for part, measure, unit in (
            ("login", "CPU per first login: leader / workers", "ms"),
            ("posts", "CPU per message: leader / workers", "ms"),
            ("pages", "CPU per page of history: leader / workers", "ms"),
            ("pause", "chat downtime if leader is killed", "s"),
            ("stop", "time for a node to hand over its sessions and stop", "s"),
            ("lost", "sessions lost by the kills and the stop", "sessions"),
        )
    },
    "cluster.post.owner": MetricLabel("cluster", "a message", "leader CPU", "µs"),
    "cluster.post.door": MetricLabel("cluster", "a message", "worker CPU", "µs"),
    "cluster.page.owner": MetricLabel("cluster", "a page of 50 messages", "leader CPU", "µs"),
    "cluster.page.door": MetricLabel("cluster", "a page of 50 messages", "worker CPU", "µs"),
    "cluster.channels.owner": MetricLabel("cluster", "a list of channels", "leader CPU", "µs"),
    "cluster.channels.door": MetricLabel("cluster", "a list of channels", "worker CPU", "µs"),
    "cluster.login.owner": MetricLabel("cluster", "login and logout", "leader CPU", "µs"),
    "cluster.login.door": MetricLabel("cluster", "login and logout", "worker CPU", "µs"),
    "cluster.further": MetricLabel(
        "cluster", "one message at a time", "leader CPU per additional worker", "µs"
    ),
    **{
        f"scaleout.{key}": MetricLabel("scale-out", *label)
        for key, *label in (
            ("share3", _PACED.format("3 nodes"), "busiest node's share of CPU", "%"),
            ("share6", _PACED.format("6 nodes"), "busiest node's share of CPU", "%"),
            ("paced", _PACED.format("1 node"), "CPU per message, including idle work", "ms"),
            ("growth3", _PACED.format("3 nodes"), "CPU per message / 1 node", "×"),
            ("growth6", _PACED.format("6 nodes"), "CPU per message / 1 node", "×"),
            ("moved", "a fourth node joins", "partitions that move", "%"),
            ("post", "3 nodes at full load: a message with one reader", _COSTS, "ms"),
            ("spread", "6 nodes at full load: a message with a reader on each", _COSTS, "ms"),
            ("page", "3 nodes at full load: a page of 50 messages", _COSTS, "ms"),
            ("login", "3 nodes at full load: a first login", _COSTS, "ms"),
            ("disk", "50,000 more messages", "growth of a node's disk", "MB"),
            ("queries", "first read of a channel after a handover", "Cassandra", "queries"),
            ("dm", "a DM with a mention and a read state", "bus traffic to others", "bytes"),
            ("resumed", "a node with 1,000 sessions is killed", "exact resumes", "sessions"),
            ("rounds", "100 simulated nodes, 10% loss, a split", "presence agrees", "rounds"),
            ("change", "a presence change", "CPU / traffic / table, per node", "µs / B / B"),
            ("guild", "100 sessions in a guild of 100,000", "worker heap", "MB"),
            ("guild.full", "the same with a full replica", "worker heap", "MB"),
        )
    },
    "scroll": MetricLabel(
        "web client", "fast scroll through 12,000 messages", "on-time frames / blank page", "×"
    ),
    "scroll.task": MetricLabel(
        "web client", "fast scroll through 12,000 messages", "longest task", "ms"
    ),
    "picker.open": MetricLabel(
        "web client", "100 bots of 100 commands", "opening the picker", "ms"
    ),
    "picker.index": MetricLabel(
        "web client", "100 bots of 100 commands", "loading the index", "ms"
    ),
    "picker.ready": MetricLabel(
        "web client", "100 bots of 100 commands", "growth of READY", "bytes"
    ),
    "load.js": MetricLabel(
        "web client", "first channel in a new browser", "JavaScript with gzip", "KB"
    ),
    "load.threads": MetricLabel(
        "web client", _THREADS.format("a new browser"), "time / without threads", "×"
    ),
    "load.cold": MetricLabel(
        "web client", "9 Mbit/s, 170 ms, 4× CPU throttling", "first channel", "ms"
    ),
    "interactions.cold": MetricLabel(
        "web client",
        "demo community, 9 Mbit/s, 170 ms, 4× CPU throttling",
        "first channel / commit 107eb605",
        "×",
    ),
    **{
        f"interactions.{kind}": MetricLabel(
            "web client", "demo community, 4× CPU throttling", f"p95 to paint {result}", "ms"
        )
        for kind, result in {
            "keystroke": "a keystroke",
            "switch": "a visited channel",
            "picker": "the emoji picker",
            "menu": "a message's menu",
            "switcher": "the quick switcher",
        }.items()
    },
    "standby.postgres": MetricLabel(
        "storage", "PostgreSQL fails, standby promoted after 1 s", "write downtime", "s"
    ),
    "standby.postgres.hung": MetricLabel(
        "storage", "PostgreSQL hangs, standby promoted after 1 s", "write downtime", "s"
    ),
    "standby.redis": MetricLabel(
        "storage", "Redis fails, replica promoted after 1 s", "write downtime", "s"
    ),
    "standby.cluster": MetricLabel(
        "cluster",
        "leader fails with PostgreSQL, standby promoted after 1 s",
        "write downtime",
        "s",
    ),
    "standby.cluster.hung": MetricLabel(
        "cluster",
        "leader fails and PostgreSQL hangs, standby promoted after 1 s",
        "write downtime",
        "s",
    ),
    "snapshot": MetricLabel(
        "backup", "1 million messages, 10 GB in 50,000 files", "snapshot before an upgrade", "s"
    ),
    "year.backup": MetricLabel("backup", "1 million messages, 10,000 files", "write pause", "ms"),
    "year.backup.ack": MetricLabel("backup", "200 messages/s during a backup", "ack p99", "ms"),
    "year.backup.seconds": MetricLabel(
        "backup", "1 million messages, 10,000 files", "duration", "s"
    ),
    "year.restore": MetricLabel(
        "backup", "1 million messages, 10,000 files, cold cache", "restore with checks", "s"
    ),
    "year.rss.start": MetricLabel(
        "memory", "1 million messages, 10,000 files", "resident memory", "MB"
    ),
    "year.rss.used": MetricLabel(
        "memory", "the same after an hour's use by 200 users", "memory", "MB"
    ),
    "year.small.memory": MetricLabel(
        "memory",
        "one core (no real Raspberry Pi): 200 online, 25 in voice, 3 screens, photo uploads",
        "peak PSS of all processes",
        "MB",
    ),
    "year.small.audio": MetricLabel("voice", "the same load", "audio lost", "packets"),
    "year.small.delay": MetricLabel("voice", "the same load", "audio delay p99", "ms"),
    "year.small.ack": MetricLabel("posting", "the same load", "ack p99", "ms"),
    "year.disk": MetricLabel("disk", "1 million messages, 10,000 files", "size", "MB"),
}
