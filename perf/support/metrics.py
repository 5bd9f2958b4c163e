"""The published figures, by key and in the order of RESULTS.md. Other results are only printed."""

from typing import NamedTuple


class MetricLabel(NamedTuple):
    """A result's section and columns. The unit × marks a ratio to the baseline in `measure`."""

    area: str
    scenario: str
    measure: str
    unit: str


SECTIONS = (
    EVENING := "Browsers over HTTPS",
    DELIVERY := "Message delivery",
    MEMORY := "Memory and size",
    YEAR := "A year of data",
    LIVED_IN := "A lived-in server",
    TURNS := "One account against the rest",
    WIDE := "Every feature",
    VOICE := "Voice and video",
    CLIENT := "Web client",
    WORKERS := "Workers",
    CLUSTER := "Cluster",
)

HEADLINES = {
    "rss": "Memory of an idle server",
    "evening.memory": "Memory with 2,000 simulated browsers online, each in ten communities",
    "evening.core": "CPU under that load",
    "wss": "Message deliveries per second relative to InspIRCd, both with TLS and WebSockets",
    "room30.janus": "CPU per voice packet relative to Janus, in a call of 30",
}
"""The figures in the README, which `make bench ARGS=headline` measures."""

_WSS = "4 users posting to 1,000 sessions, with TLS and WebSockets"
_OVERLOAD = "twice the capacity for 40 seconds, 500 online"
_ARRIVAL = "10,000 people come online"
_RESTART = "a clean restart with 10,000 online"
_CRASH = "kill -9 with 10,000 online"
_UPGRADE = "a restart with a new client, 10,000 online"
_VISIT = "a first visit until it is quiet, with the offline copy"
_UPLINK = "audio lost or late, and frame rate, worst viewer"
_YEAR = "1 million messages, 10,000 files"
_LIVED_IN = "three years old, 100,000 members, 21,000 threads"
_BULK = "20,000 members, 4,500 threads, 55,000 messages"
_WIDE = "the worst case, with ten times the data and the input"
_COSTS = "CPU of leaders / workers / Cassandra / PostgreSQL / Valkey"
_SPEECH_CASES = "speech: clean / quiet / with typing / with a fan"
_TUNNEL = "HTTPS only, {}: Chromium / Firefox"
_PHONE = "9 Mbit/s, 170 ms, 4× CPU throttling"

METRICS = {
    "evening.core": MetricLabel(
        EVENING, "2,000 online, each in ten communities", "server CPU", "% of a core"
    ),
    "evening.memory": MetricLabel(EVENING, "the same load", "memory", "MB"),
    "evening.traffic": MetricLabel(EVENING, "the same load", "traffic to a member", "B/s"),
    "evening.delivery": MetricLabel(EVENING, "the same load", "delivery p99", "ms"),
    "evening.scale": MetricLabel(
        EVENING, "10,000 online in ten times the communities", "CPU per person / 1,000 online", "×"
    ),
    "restart.login": MetricLabel(EVENING, _ARRIVAL, "server CPU per page load", "ms"),
    "restart.memory": MetricLabel(EVENING, _ARRIVAL, "server memory", "MB"),
    "restart.posts": MetricLabel(EVENING, _RESTART, "longest time without a post", "s"),
    "restart.faults": MetricLabel(
        EVENING, _RESTART, "refused connections, and lost or doubled events", "errors"
    ),
    "restart.back": MetricLabel(EVENING, _RESTART, "time until everybody is back", "s"),
    "restart.silence": MetricLabel(EVENING, _RESTART, "longest silence in a call of ten", "s"),
    "restart.presence": MetricLabel(EVENING, _RESTART, "presence events per person", "events"),
    "restart.cpu": MetricLabel(EVENING, _RESTART, "server CPU per person", "ms"),
    "restart.timeouts": MetricLabel(EVENING, _RESTART, "requests that time out", "requests"),
    "restart.slowest": MetricLabel(EVENING, _RESTART, "slowest post", "s"),
    "restart.loop": MetricLabel(EVENING, _RESTART, "event loop CPU per person", "ms"),
    "crash.presence": MetricLabel(EVENING, _CRASH, "presence events per person", "events"),
    "crash.visible": MetricLabel(EVENING, _CRASH, "time until visible pages are back", "s"),
    "crash.back": MetricLabel(EVENING, _CRASH, "time until everybody is back", "s"),
    "crash.cpu": MetricLabel(EVENING, _CRASH, "server CPU per person", "ms"),
    "upgrade.cpu": MetricLabel(EVENING, _UPGRADE, "server CPU per person", "ms"),
    "upgrade.traffic": MetricLabel(EVENING, _UPGRADE, "client files per person", "KB"),
    "year.small.memory": MetricLabel(
        EVENING,
        "one core (no real Raspberry Pi): 1,000 online over TLS, 25 in voice, 3 screens, photos",
        "peak PSS of all processes",
        "MB",
    ),
    "year.small.audio": MetricLabel(EVENING, "the same load", "audio lost", "packets"),
    "overload.goodput": MetricLabel(EVENING, _OVERLOAD, "messages accepted / at capacity", "×"),
    "overload.p99": MetricLabel(EVENING, _OVERLOAD, "delivery p99", "ms"),
    "overload.lost": MetricLabel(EVENING, _OVERLOAD, "acknowledged and lost", "messages"),
    "overload.memory": MetricLabel(EVENING, _OVERLOAD, "peak memory / at capacity", "×"),
    "overload.recovery": MetricLabel(EVENING, _OVERLOAD, "time until shedding ends afterward", "s"),
    "archive.page": MetricLabel(
        EVENING, "public archive of 100,000 posts", "CPU per page of 50 messages", "ms"
    ),
    "archive.flood": MetricLabel(
        EVENING, "500 crawler requests per second", "ack p99 / without crawlers", "×"
    ),
    "wss": MetricLabel(DELIVERY, _WSS, "deliveries per second / InspIRCd", "×"),
    "tls": MetricLabel(
        DELIVERY, "one message to 1,000 sessions with TLS", "CPU per delivery / plain TCP", "×"
    ),
    "fanout1000": MetricLabel(
        DELIVERY, "one message to 1,000 sessions", "CPU per delivery / C program", "×"
    ),
    "latency": MetricLabel(
        DELIVERY, "10 messages/s to 1,000 sessions", "delivery p99 / C program", "×"
    ),
    "post": MetricLabel(DELIVERY, "one post after another", "CPU / aiohttp and LMDB alone", "×"),
    "acks": MetricLabel(DELIVERY, "1,000 messages/s in 100 channels", "ack p99", "ms"),
    "ready.bot": MetricLabel(DELIVERY, "a bot logs in and fetches 10,000 members", "CPU", "ms"),
    "relay.delay": MetricLabel(
        DELIVERY, "a bot posts through `hearth bot run`", "round trip / direct, without TLS", "×"
    ),
    "bridge.outbound": MetricLabel(DELIVERY, "bridge to a local mock of Discord", "p95", "ms"),
    "bridge.inbound": MetricLabel(DELIVERY, "bridge from a local mock of Discord", "p95", "ms"),
    "roles.all": MetricLabel(
        DELIVERY, "a role change for 3,000 users in 200 channels", "longest event loop stall", "ms"
    ),
    "rss": MetricLabel(MEMORY, "idle server", "resident memory", "MB"),
    "tls.memory": MetricLabel(MEMORY, "1,000 sessions with TLS", "memory per session", "KiB"),
    "tls.keepalive": MetricLabel(
        MEMORY, "idle HTTPS connections, up to six per browser", "memory per connection", "KiB"
    ),
    "idle.plain": MetricLabel(MEMORY, "10,000 sessions without TLS", "memory per session", "KiB"),
    "relay.memory": MetricLabel(MEMORY, "`hearth bot run`, 100 MB up and down", "peak RSS", "MB"),
    "package.size": MetricLabel(MEMORY, "executable with cluster drivers", "download", "MB"),
    "package.unpacked": MetricLabel(MEMORY, "executable with cluster drivers", "unpacked", "MB"),
    "livedin.stall": MetricLabel(
        LIVED_IN, _LIVED_IN, "longest event loop stall of an action, login or job", "ms"
    ),
    "livedin.write": MetricLabel(
        LIVED_IN, "that community is deleted", "slowest write of somebody else", "s"
    ),
    "livedin.growth": MetricLabel(
        LIVED_IN, _LIVED_IN, "CPU of the action that grows most / with a tenth of the data", "×"
    ),
    "livedin.export": MetricLabel(
        LIVED_IN, _LIVED_IN, "time of an operator's export / the owner's", "×"
    ),
    "bulk.import": MetricLabel(LIVED_IN, _BULK, "CPU of an import / a backup", "×"),
    "bulk.export": MetricLabel(LIVED_IN, _BULK, "CPU of an export / a backup", "×"),
    "bulk.download": MetricLabel(LIVED_IN, _BULK, "CPU of a data download / a backup", "×"),
    "commands.help": MetricLabel(MEMORY, "`hearth --help`", "CPU / starting Python", "×"),
    "commands.health": MetricLabel(MEMORY, "`hearth health`", "CPU / starting Python", "×"),
    "stalls.account": MetricLabel(
        TURNS, "one account's most expensive input", "longest event loop stall", "ms"
    ),
    "stalls.community": MetricLabel(
        TURNS, "its own community, with the most overwrites", "longest event loop stall", "ms"
    ),
    "stalls.bot_login": MetricLabel(
        TURNS, "a bot logs in to 100,000 members with roles", "longest event loop stall", "ms"
    ),
    "turns.photo": MetricLabel(
        TURNS, "another member keeps the workers busy", "longest wait of a photo", "s"
    ),
    "turns.preview_bytes": MetricLabel(TURNS, "a GIF's preview", "bytes / the original's", "×"),
    "turns.recording_cpu": MetricLabel(
        TURNS, "the preview of a screen recording", "CPU / resizing all frames", "×"
    ),
    "turns.clip_cpu": MetricLabel(
        TURNS, "the preview of a video clip", "CPU / resizing all frames", "×"
    ),
    "wide.cpu": MetricLabel(WIDE, _WIDE, "CPU / at the usual size", "×"),
    "wide.memory": MetricLabel(WIDE, _WIDE, "peak memory / at the usual size", "×"),
    "wide.stall": MetricLabel(WIDE, _WIDE, "longest event loop stall", "ms"),
    "wide.read_marks": MetricLabel(WIDE, "marking 4,000 posts as read", "CPU / 400 posts", "×"),
    "year.search": MetricLabel(YEAR, f"{_YEAR}, 200 messages/s", "search p95", "ms"),
    "year.global_search": MetricLabel(
        YEAR, "1.1 million messages in 20 guilds, 200 messages/s", "global search p95", "ms"
    ),
    "year.disk": MetricLabel(YEAR, _YEAR, "disk space with the search index, without files", "MB"),
    "year.start": MetricLabel(YEAR, f"{_YEAR}, cold cache", "startup after kill -9", "s"),
    "year.restore": MetricLabel(YEAR, f"{_YEAR}, cold cache", "restoring a backup", "s"),
    "year.repair": MetricLabel(YEAR, f"{_YEAR}, cold cache", "repair / compaction", "×"),
    "year.repair.heap": MetricLabel(YEAR, _YEAR, "heap during a repair", "MB"),
    "room30.janus": MetricLabel(VOICE, "a call of 30 users", "CPU per packet / Janus", "×"),
    "room30.us": MetricLabel(VOICE, "a call of 30 users", "CPU per packet", "µs"),
    "viewers50.janus": MetricLabel(VOICE, "one video to 50 viewers", "CPU per packet / Janus", "×"),
    "stream.janus": MetricLabel(VOICE, "8 Mbit/s stream to 10 viewers", "CPU / Janus", "×"),
    "stream.cpu": MetricLabel(VOICE, "8 Mbit/s stream to 10 viewers", "CPU", "% of a core"),
    "stream.loss": MetricLabel(
        VOICE, "stream, viewers with 40 ms and 1% loss", "frames within 100 ms, worst viewer", "%"
    ),
    "stream.loss_both": MetricLabel(
        VOICE, "stream, sender on such a link too", "frames within 100 ms, worst viewer", "%"
    ),
    "stream.poor_link": MetricLabel(
        VOICE, "stream, before / while a viewer has 1 Mbit/s", "the others' frame rate", "FPS"
    ),
    "stream.join": MetricLabel(VOICE, "stream, slowest of 10 joins", "first picture", "s"),
    "stream.audio": MetricLabel(
        VOICE, "stream on a full uplink, with a limit", "audio lost or late", "%"
    ),
    "stream.uplink_long": MetricLabel(
        VOICE, "full uplink that queues 300 ms, no setting: first 15 s / later", _UPLINK, ""
    ),
    "stream.uplink_short": MetricLabel(
        VOICE, "full uplink that queues 20 ms, no setting: first 15 s / later", _UPLINK, ""
    ),
    "stream.uplink_halved": MetricLabel(
        VOICE, "full uplink that halves for 30 s, no setting: first 15 s / later", _UPLINK, ""
    ),
    "stream.uplink_fast": MetricLabel(
        VOICE, "fast uplink, two viewers with 1 Mbit/s", "the others' stream", ""
    ),
    "restart.browser": MetricLabel(
        VOICE, "clean restart, 10,000 online: WebRTC / WebSocket", "silence in Chromium", "s"
    ),
    "speech.pesq": MetricLabel(
        VOICE, "10% loss in bursts: at Chromium / at Firefox", "speech quality", "PESQ"
    ),
    "speech.concealed": MetricLabel(
        VOICE,
        "10% loss in bursts: at Chromium / at Firefox / at the talker",
        "concealed audio",
        "%",
    ),
    "speech.delay": MetricLabel(
        VOICE, "speech on a clean link", "delay added to a bare call", "ms"
    ),
    "speech.delay.loss": MetricLabel(
        VOICE,
        "10% loss in bursts, at the listener / the talker",
        "delay added to a bare call",
        "ms",
    ),
    "speech.sync": MetricLabel(
        VOICE, "cameras and a stream, the worst of six cases", "sound behind the picture", "ms"
    ),
    "speech.silence": MetricLabel(
        VOICE, "a change of network: Chromium / Firefox / WebSocket", "silence", "s"
    ),
    "microphone.open": MetricLabel(VOICE, "noise alone: typing / a fan", "microphone open", "%"),
    "microphone.open.voices": MetricLabel(VOICE, "other voices alone", "microphone open", "%"),
    "microphone.cut": MetricLabel(VOICE, _SPEECH_CASES, "speech cut", "%"),
    "microphone.cut.first": MetricLabel(VOICE, _SPEECH_CASES, "first syllables cut", "%"),
    "microphone.cut.other": MetricLabel(
        VOICE, "laughter / whispers / singing / music, without music mode", "sound cut", "%"
    ),
    "microphone.pesq.clean": MetricLabel(VOICE, "a quiet room", "speech quality", "PESQ"),
    "microphone.pesq.typing": MetricLabel(VOICE, "speech with typing", "speech quality", "PESQ"),
    "microphone.pesq.other": MetricLabel(
        VOICE, "speech with a fan / with other voices", "speech quality", "PESQ"
    ),
    "microphone.delay": MetricLabel(VOICE, "noise suppression and the gate", "delay", "ms"),
    "microphone.cpu": MetricLabel(VOICE, "noise suppression and the gate", "CPU", "% of a core"),
    "tunnel.join": MetricLabel(VOICE, _TUNNEL.format("first join"), "click to first sound", "s"),
    "tunnel.delay": MetricLabel(
        VOICE, _TUNNEL.format("40 ms round trip"), "mouth-to-ear delay", "ms"
    ),
    "echo.speaker": MetricLabel(VOICE, _TUNNEL.format("non-default speaker"), "echo loss", "dB"),
    "load.js": MetricLabel(CLIENT, "first channel in a new browser", "JavaScript with gzip", "KB"),
    "load.requests": MetricLabel(CLIENT, _VISIT, "requests", "requests"),
    "load.bytes": MetricLabel(CLIENT, _VISIT, "traffic", "KB"),
    "load.cold": MetricLabel(CLIENT, _PHONE, "first channel", "ms"),
    "interactions.cold": MetricLabel(CLIENT, f"demo community, {_PHONE}", "first channel", "ms"),
    "interactions.cold_russian": MetricLabel(
        CLIENT, f"demo community, {_PHONE}", "first channel in Russian", "ms"
    ),
    **{
        f"interactions.{kind}": MetricLabel(
            CLIENT, "busy account, 4× CPU throttling", f"p95 to paint {result}", "ms"
        )
        for kind, result in {
            "keystroke": "a keystroke",
            "switch": "a visited channel",
            "picker": "the emoji picker",
            "menu": "a message's menu",
            "switcher": "the quick switcher",
        }.items()
    },
    "encrypted_page.click": MetricLabel(
        CLIENT, "50 encrypted messages, after a click", "time beyond that of plain ones", "ms"
    ),
    "encrypted_page.load": MetricLabel(
        CLIENT, "50 encrypted messages, as the first page", "time beyond that of plain ones", "ms"
    ),
    "interactions.scale": MetricLabel(
        CLIENT, "500 channels, compared with 5", "CPU time of a switch between distant rows", "×"
    ),
    "interactions.scale_adjacent": MetricLabel(
        CLIENT, "500 channels, compared with 5", "CPU time of a switch between adjacent rows", "×"
    ),
    "interactions.heap": MetricLabel(
        CLIENT, "500 channel switches, compared with 50", "JavaScript heap", "×"
    ),
    **{
        f"commute.{key}": MetricLabel(CLIENT, f"phone on the move: {case}", *label)
        for key, case, *label in (
            ("network", "change of network", "until a new message shows", "s"),
            ("locked", "just locked, DM / call", "until the push", "s"),
            ("text", "eight photos uploading at 1 Mbit/s", "until a text arrives", "s"),
            ("photo", "camera photo", "bytes sent, relative to the file", "×"),
            ("resume", "upload cut twice", "bytes sent, relative to the file", "×"),
            ("unsent", "silent link", "until a message is marked as unsent", "s"),
            ("once", "lost response, reopened 11 minutes later", "copies posted", "messages"),
        )
    },
    "scroll.task": MetricLabel(CLIENT, "fast scroll through 12,000 messages", "longest task", "ms"),
    **{
        f"crowd.{key}": MetricLabel(WORKERS, f"100,000 people on six workers, {phase}", *label)
        for key, phase, *label in (
            ("login", "logging in", "until all are connected", "s"),
            ("login.cpu", "logging in", "CPU per person", "ms"),
            ("rest", "at rest", "CPU", "% of a core"),
            ("delivery", "1% chatting", "delivery p99", "ms"),
            ("memory", "1% chatting", "PSS of all processes", "GB"),
            ("reload", "rolling reload", "until all have moved", "s"),
            ("reload.cpu", "rolling reload", "CPU per person", "ms"),
            ("reload.lost", "rolling reload", "lost sessions / sequence gaps", ""),
        )
    },
    "reload.stall": MetricLabel(
        WORKERS, "reload with the posts of 20,000 people", "slowest post / leader crash", "×"
    ),
    "worker.memory": MetricLabel(WORKERS, "idle server", "memory per additional worker", "MB"),
    "worker.bus.light": MetricLabel(WORKERS, "cluster bus, light load", "CPU / own socket", "×"),
    "worker.bus.full": MetricLabel(WORKERS, "cluster bus, full load", "CPU / own socket", "×"),
    "worker.bus.full.leader": MetricLabel(
        WORKERS, "cluster bus, full load", "leader CPU / own socket", "×"
    ),
    "successor": MetricLabel(WORKERS, "leader is killed", "chat downtime", "s"),
    "scaleout.replicas.memory": MetricLabel(
        CLUSTER, "a login with ten unshared guilds of 500", "worker memory", "KB"
    ),
    "scaleout.replicas.cpu": MetricLabel(CLUSTER, "the same login", "worker CPU", "ms"),
    "scaleout.evening.memory": MetricLabel(
        CLUSTER, "a login with the evening's ten guilds, unshared", "worker memory", "KB"
    ),
    "scaleout.evening.cpu": MetricLabel(CLUSTER, "the same login", "worker CPU", "ms"),
    "scaleout.search": MetricLabel(
        CLUSTER, "first search after a crash, ten times the history", "leader CPU", "×"
    ),
    "valkey.session": MetricLabel(CLUSTER, "a session and its active guild", "Valkey memory", "KB"),
    "valkey.message": MetricLabel(CLUSTER, "a message with one reader", "Valkey memory", "KB"),
    "scaleout.valkey_failover": MetricLabel(
        CLUSTER, "Valkey fails over, restarts and is flushed", "sessions that log in again", "%"
    ),
    "scaleout.lease_renewal": MetricLabel(
        CLUSTER, "200 leaders, after 30 s of a backup", "CPU per lease renewal / 20 leaders", "×"
    ),
    "scaleout.distant_engines": MetricLabel(
        CLUSTER,
        "24 guilds of one leader, 2 ms to the engines",
        "changes per second / no delay",
        "×",
    ),
    "outage.kill": MetricLabel(CLUSTER, "leader is killed", "chat downtime", "s"),
    **{
        f"scaleout.{key}": MetricLabel(CLUSTER, *label)
        for key, *label in (
            (
                "growth6",
                "600 guilds on 6 nodes, 20 messages/s each",
                "CPU per message / 1 node",
                "×",
            ),
            ("crowd", "1,000 more people of `evening` on 3 nodes, with TLS", _COSTS, "ms/s"),
            ("crowd.quiet", "the same people, if they only reconnect", _COSTS, "ms/s"),
            ("crowd.memory", "one of those people", "memory of leaders / workers", "KB"),
            (
                "crowd.error",
                "3,000 people, predicted from 1,000 and 2,000",
                "error of memory / busy CPU / quiet CPU",
                "%",
            ),
            (
                "unshared",
                "what ten unshared guilds add to a login",
                "worker memory / worker CPU / leader CPU",
                "KB / ms / ms",
            ),
            ("member", "an offline member", "leader heap for the membership / account", "B"),
            (
                "presence.memory",
                "a user's presence on 3 nodes / on 100",
                "memory of leaders and relays",
                "KB",
            ),
            ("mark", "a read mark in a batch of 500", "PostgreSQL's CPU / WAL", "µs / B"),
            (
                "fanout",
                "a message to 100 workers: 4 viewers, a bot and a mention",
                "received in full by",
                "workers",
            ),
            (
                "fanout.cost",
                "a worker without a viewer",
                "CPU per message / digest / catch-up",
                "µs",
            ),
            ("post", "3 nodes at full load: a message with one reader", _COSTS, "ms"),
            ("spread", "6 nodes at full load: a message with a reader on each", _COSTS, "ms"),
            ("page", "3 nodes at full load: a page of 50 messages", _COSTS, "ms"),
            ("login", "3 nodes at full load: a first login", _COSTS, "ms"),
            ("presence", "presence on 100 nodes / on 10", "CPU / traffic / memory, per node", "×"),
            (
                "change",
                "a presence change on 100 nodes",
                "CPU / traffic / memory per user, on all nodes",
                "µs / B / B",
            ),
            ("guild.full", "a full replica of a guild of 100,000", "worker heap", "MB"),
        )
    },
}
