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
_IMPORT = "import of 1 million messages, beside 50 messages/s to 100 people"
_BIG = "10 million messages, 50,000 members"
_FAILURES = "200 random failures; clients on all nodes"
_OUTAGES = ("kill", "is killed"), ("freeze", "hangs"), ("cut", "is cut off")
_CALL = "30 people, 8 of them talk, voice in a process of its own"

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
        "fan-out", "4 people posting to 1,000 sessions", "deliveries per second / inspircd", "×"
    ),
    "throughput.cpu": MetricLabel(
        "fan-out", "4 people posting to 1,000 sessions", "CPU per delivery / inspircd", "×"
    ),
    "ejabberd": MetricLabel(
        "fan-out", "4 people posting to 1,000 sessions", "deliveries per second / ejabberd", "×"
    ),
    "ejabberd.cpu": MetricLabel(
        "fan-out", "4 people posting to 1,000 sessions", "CPU per delivery / ejabberd", "×"
    ),
    "ejabberd.one": MetricLabel(
        "fan-out", "1 person posting to 1,000 sessions", "deliveries per second / ejabberd", "×"
    ),
    "ejabberd.ack": MetricLabel(
        "fan-out", "10 messages/s to 1,000 sessions", "confirmation p99 / ejabberd", "×"
    ),
    "latency": MetricLabel(
        "fan-out", "10 messages/s to 1,000 sessions", "delivery p99 / C program", "×"
    ),
    "stall": MetricLabel(
        "fan-out", "a client that never reads", "latency of others (upper 95 % bound)", "×"
    ),
    "stall.memory": MetricLabel("fan-out", "a client that never reads", "extra memory", "KiB"),
    "acks": MetricLabel("posting", "1,000 messages/s in 100 channels", "confirmation p99", "ms"),
    "acks.bare": MetricLabel(
        "posting", "a bare durable server under the same load", "confirmation p99", "ms"
    ),
    "acks.ratio": MetricLabel(
        "posting", "1,000 messages/s in 100 channels", "confirmation p99 / bare durable server", "×"
    ),
    "acks.pages": MetricLabel(
        "posting", "the same, while 4 connections read history", "confirmation p99", "ms"
    ),
    "notify": MetricLabel(
        "posting", "20 messages/s, 10,000 people to notify", "confirmation p99 / nobody", "×"
    ),
    "notify.push": MetricLabel(
        "posting", "a mention of a person who is away", "request to the push service p99", "ms"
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
    "threads": MetricLabel("log-in", _THREADS.format("a person"), "time / without threads", "×"),
    "threads.first": MetricLabel(
        "log-in", _THREADS.format("the first person after a start"), "time / without threads", "×"
    ),
    "threads.bot": MetricLabel("log-in", _THREADS.format("a bot"), "time / without threads", "×"),
    "automod": MetricLabel(
        "posting", "1,000 keywords, 10 patterns, 700 characters", "added CPU", "µs"
    ),
    "automod.quiet": MetricLabel(
        "posting", "the same, one post at a time", "added reply time", "µs"
    ),
    "raid": MetricLabel("posting", "1,000 joins in a minute", "time until protection begins", "s"),
    "raid.posting": MetricLabel(
        "posting", "1,000 joins in a minute", "delivery p99 / without joins", "×"
    ),
    "import": MetricLabel("posting", _IMPORT, "duration, with check and search index", "s"),
    "import.memory": MetricLabel("posting", _IMPORT, "greatest memory", "MB"),
    "import.posting": MetricLabel(
        "posting", _IMPORT, "confirmation p99 / without import, even gaps", "×"
    ),
    "import.posting.random": MetricLabel("posting", _IMPORT, "the same, random gaps", "×"),
    "click": MetricLabel("bots", _CLICKS.format("a new message"), "click to answer p99", "ms"),
    "click.update": MetricLabel("bots", _CLICKS.format("an edit"), "click to answer p99", "ms"),
    "click.ephemeral": MetricLabel(
        "bots", _CLICKS.format("an ephemeral message"), "click to answer p99", "ms"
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
        "reading", "search in 1 million messages, 200 new ones/s", "reply p95", "ms"
    ),
    "year.search.kinds": MetricLabel("reading", "the slowest kinds of search", "reply p95", "ms"),
    "year.search.ack": MetricLabel(
        "posting", "200 messages/s during searches", "confirmation p99", "ms"
    ),
    "ready.bot": MetricLabel("log-in", "bot, community of 10,000 members", "CPU", "ms"),
    "ready.user": MetricLabel("log-in", "person, community of 10,000 members", "CPU", "ms"),
    "ready.pause": MetricLabel(
        "log-in", "community of 10,000 members", "longest pause of the server", "ms"
    ),
    "roles.some": MetricLabel(
        "permissions", "role of 15 members, 200 channels", "longest pause of the server", "ms"
    ),
    "roles.all": MetricLabel(
        "permissions", "role of 3,000 members, 200 channels", "longest pause of the server", "ms"
    ),
    "members.page": MetricLabel("members page", "100,000 members", "first page", "ms"),
    "members.search": MetricLabel("members page", "100,000 members", "search", "ms"),
    "members.active": MetricLabel(
        "members page", "100,000 members", "filter by last activity", "ms"
    ),
    "members.pause": MetricLabel(
        "members page", "100,000 members", "longest pause of the server", "ms"
    ),
    "console.page": MetricLabel("console", "100,000 accounts", "first page", "ms"),
    "console.search": MetricLabel("console", "100,000 accounts", "search", "ms"),
    "console.pause": MetricLabel(
        "console", "100,000 accounts", "longest pause of the server", "ms"
    ),
    "overfill.cpu": MetricLabel(
        "limits", "every field overfilled", "CPU of the worst request", "ms"
    ),
    "overfill.memory": MetricLabel(
        "limits", "every field overfilled", "memory of the worst request", "MB"
    ),
    "rss": MetricLabel("memory", "nobody connected", "resident memory", "MB"),
    "voiceprocess.idle": MetricLabel(
        "memory", "nobody connected, voice in a process of its own", "resident memory", "MB"
    ),
    "idle.plain": MetricLabel("memory", "10,000 sessions", "memory per session", "KiB"),
    "idle.zlib": MetricLabel(
        "memory", "10,000 sessions with zlib-stream", "memory per session", "KiB"
    ),
    "certificate": MetricLabel(
        "certificates", "renewal by a test authority", "until visitors get the new one", "s"
    ),
    "successor": MetricLabel("several workers", "the owner is killed", "pause of text", "s"),
    "townworkers": MetricLabel(
        "several workers", "the same with 100,000 accounts, 10,000 online", "pause of text", "s"
    ),
    "crowd": MetricLabel(
        "several workers", "100,000 people log in at once", "until all are in", "s"
    ),
    "crowd.memory": MetricLabel("several workers", "100,000 people are logged in", "memory", "MB"),
    "crowd.message": MetricLabel(
        "several workers", "100,000 people are logged in", "one message until all have it", "s"
    ),
    "media.up": MetricLabel("files", "upload of 100 MB", "extra memory", "MB"),
    "media.down": MetricLabel("files", "download of 100 MB", "extra memory", "MB"),
    "media.rate": MetricLabel("files", "upload of 100 MB", "speed, flushed to disk", "MB/s"),
    "start.cold": MetricLabel("start", f"after kill -9, {_BIG}, cold disk", "until ready", "s"),
    "start.cold.user": MetricLabel(
        "start", f"after kill -9, {_BIG}, cold disk", "until a person is logged in", "s"
    ),
    "start.cold.bot": MetricLabel(
        "start", f"after kill -9, {_BIG}, cold disk", "until a bot has the community", "s"
    ),
    "start": MetricLabel("start", f"after kill -9, {_BIG}", "until ready", "s"),
    "start.user": MetricLabel(
        "start", f"after kill -9, {_BIG}", "until a person is logged in", "s"
    ),
    "start.bot": MetricLabel(
        "start", f"after kill -9, {_BIG}", "until a bot has the community", "s"
    ),
    "package.first": MetricLabel(
        "start", "executable, first start with unpacking", "until ready", "s"
    ),
    "package.start": MetricLabel(
        "start", "executable, later starts", "until ready / checkout", "×"
    ),
    "package.size": MetricLabel("size", "executable with the drivers for a cluster", "file", "MB"),
    "package.unpacked": MetricLabel(
        "size", "executable with the drivers for a cluster", "unpacked", "MB"
    ),
    "room30.janus": MetricLabel("voice", "30 people talking", "CPU per packet / Janus", "×"),
    "room30.us": MetricLabel("voice", "30 people talking", "CPU per packet", "µs"),
    "room30.lost": MetricLabel("voice", "30 people talking", "lost packets", "packets"),
    "room30.delay": MetricLabel("voice", "30 people talking", "delay p50, p99 / Janus", "×"),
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
        "voice", "audio, about half of a core", "lost packets", "packets"
    ),
    "capacity.video": MetricLabel("voice", "video, one core", "packets sent without loss", "1/s"),
    "capacity.video.lost": MetricLabel(
        "voice", "video, about half of a core", "lost packets", "packets"
    ),
    "voiceprocess.us": MetricLabel("voice", _CALL, "CPU per packet / one process", "×"),
    "voiceprocess.lost": MetricLabel("voice", _CALL, "lost packets", "packets"),
    "voiceprocess.memory": MetricLabel("voice", _CALL, "memory", "MB"),
    "beside": MetricLabel(
        "voice", "calls use half of the core, 20 messages/s to 100 people", "confirmation p99", "ms"
    ),
    "participant.rss": MetricLabel("voice", "channel of 200 people", "memory per person", "KiB"),
    "voice.rss": MetricLabel("voice", "first call", "resident memory", "MB"),
    "join": MetricLabel(
        "voice", "joining a channel where somebody talks", "click to first sound", "ms"
    ),
    "ring": MetricLabel("voice", "somebody begins to speak", "sound to speaking ring", "ms"),
    "taken": MetricLabel(
        "voice", "permission to speak is taken away", "longest time until silence", "ms"
    ),
    "taken.apart": MetricLabel(
        "voice", "the same, voice in a process of its own", "longest time until silence", "ms"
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
            "voice", f"{node} {how}; clients on another node", "gap for bots / a browser", "s"
        )
        for whose, node in (("room", "node of a call"), ("owner", "owner"))
        for outage, how in (
            ("kill", "is killed"),
            ("freeze", "hangs"),
            ("cut", "is cut off"),
            ("stop", "stops in order"),
        )
    },
    **{
        f"gap.own.{whose}.{outage}": MetricLabel(
            "voice", f"{node} {how}; a browser uses it through HAProxy", "gap for the browser", "s"
        )
        for whose, node in (("room", "node of a call"), ("owner", "owner"))
        for outage, how in _OUTAGES
    },
    "burst": MetricLabel("voice", "10 % loss for 3 s", "longest time without a new picture", "s"),
    "outage.kill": MetricLabel("cluster", "the owner is killed", "pause of text", "s"),
    "outage.freeze": MetricLabel("cluster", "the owner freezes", "pause of text", "s"),
    "outage.cut": MetricLabel("cluster", "the owner is cut off", "pause of text", "s"),
    "outage.stop": MetricLabel("cluster", "the owner stops in order", "pause of text", "s"),
    "outage.other": MetricLabel("cluster", "another node freezes", "pause of text", "s"),
    **{
        f"pause.own.{whose}.{outage}": MetricLabel(
            "cluster",
            f"{node} {how}; a browser uses it through HAProxy",
            "pause of reading / of writing",
            "s",
        )
        for whose, node in (("other", "another node"), ("owner", "the owner"))
        for outage, how in _OUTAGES
    },
    "failures.text": MetricLabel("cluster", _FAILURES, "longest pause of text", "s"),
    "failures.voice": MetricLabel("cluster", _FAILURES, "longest gap in a call", "s"),
    "failures.sessions": MetricLabel(
        "cluster", _FAILURES, "lost sessions of the other nodes", "sessions"
    ),
    "upgrades": MetricLabel(
        "cluster", "an hour of upgrades; two bots and a browser", "noticed faults", "faults"
    ),
    "settling": MetricLabel(
        "cluster", "100 simulated nodes, 10 % loss", "time until all know the members", "s"
    ),
    **{
        f"{key}.{part}": MetricLabel("cluster", scenario, measure, unit)
        for key, scenario in (
            ("town", "100,000 accounts, 10,000 online at 3 workers"),
            ("city", "500,000 accounts, 50,000 online at 3 workers"),
            ("hundred", "10,000 accounts, 1,000 online at 100 workers"),
        )
        for part, measure, unit in (
            ("login", "CPU per first log-in: owner / workers", "ms"),
            ("posts", "CPU per message: owner / workers", "ms"),
            ("pages", "CPU per page of history: owner / workers", "ms"),
            ("pause", "pause of text if the owner is killed", "s"),
            ("stop", "time for a node to hand over its sessions and stop", "s"),
            ("lost", "sessions lost by the kills and the stop", "sessions"),
        )
    },
    "cluster.post.owner": MetricLabel("cluster", "a message", "CPU of the owner", "µs"),
    "cluster.post.door": MetricLabel("cluster", "a message", "CPU of a worker", "µs"),
    "cluster.page.owner": MetricLabel("cluster", "a page of 50 messages", "CPU of the owner", "µs"),
    "cluster.page.door": MetricLabel("cluster", "a page of 50 messages", "CPU of a worker", "µs"),
    "cluster.channels.owner": MetricLabel(
        "cluster", "a list of channels", "CPU of the owner", "µs"
    ),
    "cluster.channels.door": MetricLabel("cluster", "a list of channels", "CPU of a worker", "µs"),
    "cluster.login.owner": MetricLabel("cluster", "a log-in and log-out", "CPU of the owner", "µs"),
    "cluster.login.door": MetricLabel("cluster", "a log-in and log-out", "CPU of a worker", "µs"),
    "cluster.further": MetricLabel(
        "cluster", "one message at a time", "CPU of the owner per further worker", "µs"
    ),
    **{
        f"jobs.{job}{part}": MetricLabel("cluster", scenario, measure, unit)
        for job, scenario in (
            ("search", "a search that finds 10,000 messages"),
            ("preview", "a message with a link, and its preview with a picture"),
            ("push", "a test notification"),
        )
        for part, measure, unit in (
            (".alone", "CPU of the only node with `jobs`", "ms"),
            ("", "CPU of the owner's node, with a second one / without", "×"),
        )
    },
    "scroll": MetricLabel(
        "web client", "fast scroll through 12,000 messages", "frames in time / blank page", "×"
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
        "web client", "9 Mbit/s, 170 ms, processor 4 times slower", "first channel", "ms"
    ),
    "standby.postgres": MetricLabel(
        "storage", "PostgreSQL fails, standby promoted after 1 s", "pause of writing", "s"
    ),
    "standby.postgres.hung": MetricLabel(
        "storage", "PostgreSQL hangs, standby promoted after 1 s", "pause of writing", "s"
    ),
    "standby.redis": MetricLabel(
        "storage", "Redis fails, replica promoted after 1 s", "pause of writing", "s"
    ),
    "standby.cluster": MetricLabel(
        "cluster",
        "the owner fails with PostgreSQL, standby promoted after 1 s",
        "pause of writing",
        "s",
    ),
    "standby.cluster.hung": MetricLabel(
        "cluster",
        "the owner fails and PostgreSQL hangs, standby promoted after 1 s",
        "pause of writing",
        "s",
    ),
    "snapshot": MetricLabel(
        "backup", "1 million messages, 10 GB in 50,000 files", "snapshot before an upgrade", "s"
    ),
    "year.backup": MetricLabel(
        "backup", "1 million messages, 10,000 files", "pause of all writes", "ms"
    ),
    "year.backup.ack": MetricLabel(
        "backup", "200 messages/s during a backup", "confirmation p99", "ms"
    ),
    "year.backup.seconds": MetricLabel(
        "backup", "1 million messages, 10,000 files", "duration", "s"
    ),
    "year.restore": MetricLabel(
        "backup", "1 million messages, 10,000 files, cold disk", "restore with checks", "s"
    ),
    "year.rss.start": MetricLabel(
        "memory", "1 million messages, 10,000 files", "resident memory", "MB"
    ),
    "year.rss.used": MetricLabel(
        "memory", "the same after an hour's use by 200 people", "memory", "MB"
    ),
    "year.disk": MetricLabel("disk", "1 million messages, 10,000 files", "size", "MB"),
}
