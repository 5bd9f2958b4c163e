"""The names of all figures, by key and in the order of RESULTS.md."""

from typing import NamedTuple


class Name(NamedTuple):
    """A figure's columns in RESULTS.md. The unit × marks a ratio to the peer in `measure`."""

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

NAMES = {
    "fanout1000": Name("fan-out", _FAN_OUT.format("1,000"), "CPU per delivery / C program", "×"),
    "fanout5000": Name("fan-out", _FAN_OUT.format("5,000"), "CPU per delivery / C program", "×"),
    "fanout5000.plain": Name(
        "fan-out", _FAN_OUT.format("5,000"), "CPU per delivery / plain Python protocol", "×"
    ),
    "throughput": Name(
        "fan-out", "4 people posting to 1,000 sessions", "deliveries per second / inspircd", "×"
    ),
    "throughput.cpu": Name(
        "fan-out", "4 people posting to 1,000 sessions", "CPU per delivery / inspircd", "×"
    ),
    "ejabberd": Name(
        "fan-out", "4 people posting to 1,000 sessions", "deliveries per second / ejabberd", "×"
    ),
    "ejabberd.cpu": Name(
        "fan-out", "4 people posting to 1,000 sessions", "CPU per delivery / ejabberd", "×"
    ),
    "ejabberd.one": Name(
        "fan-out", "1 person posting to 1,000 sessions", "deliveries per second / ejabberd", "×"
    ),
    "ejabberd.ack": Name(
        "fan-out", "10 messages/s to 1,000 sessions", "confirmation p99 / ejabberd", "×"
    ),
    "latency": Name("fan-out", "10 messages/s to 1,000 sessions", "delivery p99 / C program", "×"),
    "stall": Name(
        "fan-out", "a client that never reads", "latency of others (upper 95 % bound)", "×"
    ),
    "stall.memory": Name("fan-out", "a client that never reads", "extra memory", "KiB"),
    "acks": Name("posting", "1,000 messages/s in 100 channels", "confirmation p99", "ms"),
    "acks.bare": Name(
        "posting", "a bare durable server under the same load", "confirmation p99", "ms"
    ),
    "acks.ratio": Name(
        "posting", "1,000 messages/s in 100 channels", "confirmation p99 / bare durable server", "×"
    ),
    "acks.pages": Name(
        "posting", "the same, while 4 connections read history", "confirmation p99", "ms"
    ),
    "notify": Name(
        "posting", "20 messages/s, 10,000 people to notify", "confirmation p99 / nobody", "×"
    ),
    "notify.push": Name(
        "posting", "a mention of a person who is away", "request to the push service p99", "ms"
    ),
    "http.post": Name("posting", "32 connections", "requests per second / empty aiohttp", "×"),
    "webhook": Name("posting", "a webhook, 32 connections", "posts per second / a bot's", "×"),
    "webhook.wait": Name(
        "posting", "a webhook with `wait`, 32 connections", "posts per second / a bot's", "×"
    ),
    "threads": Name("log-in", _THREADS.format("a person"), "time / without threads", "×"),
    "threads.first": Name(
        "log-in", _THREADS.format("the first person after a start"), "time / without threads", "×"
    ),
    "threads.bot": Name("log-in", _THREADS.format("a bot"), "time / without threads", "×"),
    "automod": Name("posting", "1,000 keywords, 10 patterns, 700 characters", "added CPU", "µs"),
    "automod.quiet": Name("posting", "the same, one post at a time", "added reply time", "µs"),
    "raid": Name("posting", "1,000 joins in a minute", "time until protection begins", "s"),
    "raid.posting": Name("posting", "1,000 joins in a minute", "delivery p99 / without joins", "×"),
    "import": Name("posting", _IMPORT, "duration, with check and search index", "s"),
    "import.memory": Name("posting", _IMPORT, "greatest memory", "MB"),
    "import.posting": Name("posting", _IMPORT, "confirmation p99 / without import, even gaps", "×"),
    "import.posting.random": Name("posting", _IMPORT, "the same, random gaps", "×"),
    "click": Name("bots", _CLICKS.format("a new message"), "click to answer p99", "ms"),
    "click.update": Name("bots", _CLICKS.format("an edit"), "click to answer p99", "ms"),
    "click.ephemeral": Name(
        "bots", _CLICKS.format("an ephemeral message"), "click to answer p99", "ms"
    ),
    "log.many": Name(
        "posting", "message log, 64 records waiting", "records per second / one commit each", "×"
    ),
    "log.single": Name("posting", "message log, one record", "latency p50 / bare commit", "×"),
    "push": Name(
        "notifications", "Web Push to one service", "requests per CPU second / pywebpush", "×"
    ),
    "push.rate": Name("notifications", "Web Push to one service", "requests per CPU second", "/s"),
    "http.get": Name(
        "reading", "50 messages, 32 connections", "requests per second / empty aiohttp", "×"
    ),
    "year.search": Name(
        "reading", "search in 1 million messages, 200 new ones/s", "reply p95", "ms"
    ),
    "year.search.kinds": Name("reading", "the slowest kinds of search", "reply p95", "ms"),
    "year.search.ack": Name("posting", "200 messages/s during searches", "confirmation p99", "ms"),
    "ready.bot": Name("log-in", "bot, community of 10,000 members", "CPU", "ms"),
    "ready.user": Name("log-in", "person, community of 10,000 members", "CPU", "ms"),
    "ready.pause": Name(
        "log-in", "community of 10,000 members", "longest pause of the server", "ms"
    ),
    "roles.some": Name(
        "permissions", "role of 15 members, 200 channels", "longest pause of the server", "ms"
    ),
    "roles.all": Name(
        "permissions", "role of 3,000 members, 200 channels", "longest pause of the server", "ms"
    ),
    "members.page": Name("members page", "100,000 members", "first page", "ms"),
    "members.search": Name("members page", "100,000 members", "search", "ms"),
    "members.active": Name("members page", "100,000 members", "filter by last activity", "ms"),
    "members.pause": Name("members page", "100,000 members", "longest pause of the server", "ms"),
    "console.page": Name("console", "100,000 accounts", "first page", "ms"),
    "console.search": Name("console", "100,000 accounts", "search", "ms"),
    "console.pause": Name("console", "100,000 accounts", "longest pause of the server", "ms"),
    "overfill.cpu": Name("limits", "every field overfilled", "CPU of the worst request", "ms"),
    "overfill.memory": Name(
        "limits", "every field overfilled", "memory of the worst request", "MB"
    ),
    "rss": Name("memory", "nobody connected", "resident memory", "MB"),
    "voiceprocess.idle": Name(
        "memory", "nobody connected, voice in a process of its own", "resident memory", "MB"
    ),
    "idle.plain": Name("memory", "10,000 sessions", "memory per session", "KiB"),
    "idle.zlib": Name("memory", "10,000 sessions with zlib-stream", "memory per session", "KiB"),
    "certificate": Name(
        "certificates", "renewal by a test authority", "until visitors get the new one", "s"
    ),
    "successor": Name("several workers", "the owner is killed", "pause of text", "s"),
    "townworkers": Name(
        "several workers", "the same with 100,000 accounts, 10,000 online", "pause of text", "s"
    ),
    "crowd": Name("several workers", "100,000 people log in at once", "until all are in", "s"),
    "crowd.memory": Name("several workers", "100,000 people are logged in", "memory", "MB"),
    "crowd.message": Name(
        "several workers", "100,000 people are logged in", "one message until all have it", "s"
    ),
    "media.up": Name("files", "upload of 100 MB", "extra memory", "MB"),
    "media.down": Name("files", "download of 100 MB", "extra memory", "MB"),
    "media.rate": Name("files", "upload of 100 MB", "speed, flushed to disk", "MB/s"),
    "start.cold": Name("start", f"after kill -9, {_BIG}, cold disk", "until ready", "s"),
    "start.cold.user": Name(
        "start", f"after kill -9, {_BIG}, cold disk", "until a person is logged in", "s"
    ),
    "start.cold.bot": Name(
        "start", f"after kill -9, {_BIG}, cold disk", "until a bot has the community", "s"
    ),
    "start": Name("start", f"after kill -9, {_BIG}", "until ready", "s"),
    "start.user": Name("start", f"after kill -9, {_BIG}", "until a person is logged in", "s"),
    "start.bot": Name("start", f"after kill -9, {_BIG}", "until a bot has the community", "s"),
    "package.first": Name("start", "executable, first start with unpacking", "until ready", "s"),
    "package.start": Name("start", "executable, later starts", "until ready / checkout", "×"),
    "package.size": Name("size", "executable with the drivers for a cluster", "file", "MB"),
    "package.unpacked": Name("size", "executable with the drivers for a cluster", "unpacked", "MB"),
    "room30.janus": Name("voice", "30 people talking", "CPU per packet / Janus", "×"),
    "room30.us": Name("voice", "30 people talking", "CPU per packet", "µs"),
    "room30.lost": Name("voice", "30 people talking", "lost packets", "packets"),
    "room30.delay": Name("voice", "30 people talking", "delay p50, p99 / Janus", "×"),
    "viewers50.janus": Name("voice", "one video to 50 viewers", "CPU per packet / Janus", "×"),
    "viewers50.us": Name("voice", "one video to 50 viewers", "CPU per packet", "µs"),
    "viewers50.lost": Name("voice", "one video to 50 viewers", "lost packets", "packets"),
    "viewers50.delay": Name("voice", "one video to 50 viewers", "delay p50, p99 / Janus", "×"),
    "capacity.audio": Name("voice", "audio, one core", "packets sent without loss", "1/s"),
    "capacity.audio.lost": Name("voice", "audio, about half of a core", "lost packets", "packets"),
    "capacity.video": Name("voice", "video, one core", "packets sent without loss", "1/s"),
    "capacity.video.lost": Name("voice", "video, about half of a core", "lost packets", "packets"),
    "voiceprocess.us": Name("voice", _CALL, "CPU per packet / one process", "×"),
    "voiceprocess.lost": Name("voice", _CALL, "lost packets", "packets"),
    "voiceprocess.memory": Name("voice", _CALL, "memory", "MB"),
    "beside": Name(
        "voice", "calls use half of the core, 20 messages/s to 100 people", "confirmation p99", "ms"
    ),
    "participant.rss": Name("voice", "channel of 200 people", "memory per person", "KiB"),
    "voice.rss": Name("voice", "first call", "resident memory", "MB"),
    "join": Name("voice", "joining a channel where somebody talks", "click to first sound", "ms"),
    "ring": Name("voice", "somebody begins to speak", "sound to speaking ring", "ms"),
    "taken": Name("voice", "permission to speak is taken away", "longest time until silence", "ms"),
    "taken.apart": Name(
        "voice", "the same, voice in a process of its own", "longest time until silence", "ms"
    ),
    "back.stop": Name("voice", "server restarts", "longest time until all hear each other", "s"),
    "back.kill": Name("voice", "server is killed", "longest time until all hear each other", "s"),
    "back.process": Name(
        "voice", "voice process is killed", "longest time until all hear each other", "s"
    ),
    **{
        f"gap.{whose}.{outage}": Name(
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
        f"gap.own.{whose}.{outage}": Name(
            "voice", f"{node} {how}; a browser uses it through HAProxy", "gap for the browser", "s"
        )
        for whose, node in (("room", "node of a call"), ("owner", "owner"))
        for outage, how in _OUTAGES
    },
    "burst": Name("voice", "10 % loss for 3 s", "longest time without a new picture", "s"),
    "outage.kill": Name("cluster", "the owner is killed", "pause of text", "s"),
    "outage.freeze": Name("cluster", "the owner freezes", "pause of text", "s"),
    "outage.cut": Name("cluster", "the owner is cut off", "pause of text", "s"),
    "outage.stop": Name("cluster", "the owner stops in order", "pause of text", "s"),
    "outage.other": Name("cluster", "another node freezes", "pause of text", "s"),
    **{
        f"pause.own.{whose}.{outage}": Name(
            "cluster",
            f"{node} {how}; a browser uses it through HAProxy",
            "pause of reading / of writing",
            "s",
        )
        for whose, node in (("other", "another node"), ("owner", "the owner"))
        for outage, how in _OUTAGES
    },
    "failures.text": Name("cluster", _FAILURES, "longest pause of text", "s"),
    "failures.voice": Name("cluster", _FAILURES, "longest gap in a call", "s"),
    "failures.sessions": Name("cluster", _FAILURES, "lost sessions of the other nodes", "sessions"),
    "upgrades": Name(
        "cluster", "an hour of upgrades; two bots and a browser", "noticed faults", "faults"
    ),
    "settling": Name(
        "cluster", "100 simulated nodes, 10 % loss", "time until all know the members", "s"
    ),
    **{
        f"{key}.{part}": Name("cluster", scenario, measure, unit)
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
    "cluster.post.owner": Name("cluster", "a message", "CPU of the owner", "µs"),
    "cluster.post.door": Name("cluster", "a message", "CPU of a worker", "µs"),
    "cluster.page.owner": Name("cluster", "a page of 50 messages", "CPU of the owner", "µs"),
    "cluster.page.door": Name("cluster", "a page of 50 messages", "CPU of a worker", "µs"),
    "cluster.channels.owner": Name("cluster", "a list of channels", "CPU of the owner", "µs"),
    "cluster.channels.door": Name("cluster", "a list of channels", "CPU of a worker", "µs"),
    "cluster.login.owner": Name("cluster", "a log-in and log-out", "CPU of the owner", "µs"),
    "cluster.login.door": Name("cluster", "a log-in and log-out", "CPU of a worker", "µs"),
    "cluster.further": Name(
        "cluster", "one message at a time", "CPU of the owner per further worker", "µs"
    ),
    **{
        f"jobs.{job}{part}": Name("cluster", scenario, measure, unit)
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
    "scroll": Name(
        "web client", "fast scroll through 12,000 messages", "frames in time / blank page", "×"
    ),
    "scroll.task": Name("web client", "fast scroll through 12,000 messages", "longest task", "ms"),
    "picker.open": Name("web client", "100 bots of 100 commands", "opening the picker", "ms"),
    "picker.index": Name("web client", "100 bots of 100 commands", "loading the index", "ms"),
    "picker.ready": Name("web client", "100 bots of 100 commands", "growth of READY", "bytes"),
    "load.js": Name("web client", "first channel in a new browser", "JavaScript with gzip", "KB"),
    "load.threads": Name(
        "web client", _THREADS.format("a new browser"), "time / without threads", "×"
    ),
    "load.cold": Name(
        "web client", "9 Mbit/s, 170 ms, processor 4 times slower", "first channel", "ms"
    ),
    "standby.postgres": Name(
        "storage", "PostgreSQL fails, standby promoted after 1 s", "pause of writing", "s"
    ),
    "standby.postgres.hung": Name(
        "storage", "PostgreSQL hangs, standby promoted after 1 s", "pause of writing", "s"
    ),
    "standby.redis": Name(
        "storage", "Redis fails, replica promoted after 1 s", "pause of writing", "s"
    ),
    "standby.cluster": Name(
        "cluster",
        "the owner fails with PostgreSQL, standby promoted after 1 s",
        "pause of writing",
        "s",
    ),
    "standby.cluster.hung": Name(
        "cluster",
        "the owner fails and PostgreSQL hangs, standby promoted after 1 s",
        "pause of writing",
        "s",
    ),
    "snapshot": Name(
        "backup", "1 million messages, 10 GB in 50,000 files", "snapshot before an upgrade", "s"
    ),
    "year.backup": Name("backup", "1 million messages, 10,000 files", "pause of all writes", "ms"),
    "year.backup.ack": Name("backup", "200 messages/s during a backup", "confirmation p99", "ms"),
    "year.backup.seconds": Name("backup", "1 million messages, 10,000 files", "duration", "s"),
    "year.restore": Name(
        "backup", "1 million messages, 10,000 files, cold disk", "restore with checks", "s"
    ),
    "year.rss.start": Name("memory", "1 million messages, 10,000 files", "resident memory", "MB"),
    "year.rss.used": Name("memory", "the same after an hour's use by 200 people", "memory", "MB"),
    "year.disk": Name("disk", "1 million messages, 10,000 files", "size", "MB"),
}
