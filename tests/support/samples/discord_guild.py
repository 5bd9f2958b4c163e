"""A sample community as Discord would hold it. The same seed gives the same community.

It uses nothing of Hearth. Objects have the forms of Discord's published description.
"""

import json
from collections import defaultdict
from dataclasses import dataclass, field
from datetime import UTC, datetime
from functools import cache
from hashlib import md5
from random import Random
from typing import Any

from tests.support.paths import ROOT

Object = dict[str, Any]

FACTS = json.loads((ROOT / "tests/conformance/facts.json").read_text(encoding="utf-8"))

EPOCH_MS = 1_420_070_400_000
FOUNDED_MS, DAY_MS = 1_600_000_000_000, 86_400_000

BITS = {
    "kick": 1, "ban": 2, "administrator": 3, "manage_channels": 4, "react": 6, "view": 10,
    "send": 11, "manage_messages": 13, "embed": 14, "attach": 15, "history": 16,
    "mention_everyone": 17, "connect": 20, "speak": 21, "manage_threads": 34, "start_threads": 35,
    "send_in_threads": 38,
}  # fmt: skip

TEXT, VOICE, CATEGORY, NEWS, STAGE, FORUM = 0, 2, 4, 5, 13, 15

ROLES = {
    "@everyone": "view history send react connect speak send_in_threads",
    "muted": "",
    "member": "attach embed start_threads",
    "artist": "attach",
    "moderator": "kick ban manage_messages manage_threads mention_everyone attach",
    "admin": "administrator",
    "importer": "administrator",
}

_MUTED = {"muted": "-send -react -speak -send_in_threads"}
_STAFF = {"@everyone": "-view", "moderator": "+view"}
_MEMBERS = {"@everyone": "-view", "member": "+view", "moderator": "+view"} | _MUTED

CHANNELS: dict[str, dict[str, tuple[int, dict[str, str]]]] = {
    "Welcome": {
        "rules": (TEXT, {"@everyone": "-send -react"}),
        "news": (NEWS, {"@everyone": "-send", "moderator": "+send"}),
        "introductions": (TEXT, _MUTED),
        "door": (TEXT, {"@everyone": "-history", "moderator": "+history", "member": "-view"}),
    },
    "Talk": {
        "general": (TEXT, _MUTED),
        "off-topic": (TEXT, _MUTED),
        "pictures": (TEXT, {"@everyone": "+attach"} | _MUTED),
        "no-files": (TEXT, {"@everyone": "-attach", "artist": "+attach"}),
        "help": (FORUM, _MUTED),
        "quiet": (TEXT, {}),
    },
    "Club": {
        "lounge": (TEXT, _MEMBERS),
        "gallery": (TEXT, {"@everyone": "-send", "artist": "+send +manage_messages"} | _MUTED),
        "studio": (TEXT, {"@everyone": "-view", "artist": "+view", "muted": "-view"}),
        "ideas": (FORUM, _MEMBERS),
        "Hangout": (VOICE, _MUTED),
        "Club room": (VOICE, {"@everyone": "-connect", "member": "+connect"}),
        "Stage": (STAGE, {}),
    },
    "Staff": {
        "moderators": (TEXT, _STAFF),
        "log": (TEXT, {"@everyone": "-view -send", "moderator": "+view"}),
        "admins": (TEXT, {"@everyone": "-view", "cat": "+view"}),
    },
}
"""The channels of each category, with their overwrites. `cat` is a user, not a role."""

USERS = {
    "ann": "",
    "bob": "member",
    "cat": "member artist",
    "dan": "member moderator",
    "eve": "member muted",
    "fay": "admin",
    "gus": "",
}
"""Members and their roles. `ann` is the owner. `hal` has left, and `ivy` is banned."""

WORDS = "tea", "garden", "river", "lamp", "quiet", "bread", "music", "grün", "猫", "**bold**"
REACTIONS = "👍", "🎉", "❤️", "#️⃣"


def bits(names: str, sign: str = "") -> int:
    """Return the permissions that have these names, of those that begin with `sign`."""
    return sum(1 << BITS[n.removeprefix(sign)] for n in names.split() if n.startswith(sign))


def timestamp_of(snowflake: int | str, later_ms: int = 0) -> str:
    """Return the time of an ID as Discord writes times."""
    at = datetime.fromtimestamp(((int(snowflake) >> 22) + EPOCH_MS + later_ms) / 1000, UTC)
    return at.isoformat(timespec="microseconds")


@cache
def _blank(schema: str) -> Object:
    facts, blank = FACTS["schemas"][schema], {}
    plain = {"string": "", "integer": 0, "boolean": False}
    for key, kind in facts["required"].items():
        choices = facts.get("limits", {}).get(key, {}).get("enum")
        if kind.endswith("|null"):
            blank[key] = None
        elif kind.startswith("["):
            blank[key] = []
        else:
            blank[key] = choices[0] if choices else plain[kind] if kind in plain else _blank(kind)
    return blank


def build_object(schema: str, **fields: Any) -> Object:
    """Return an object of the description, with empty values for the required fields not given."""
    return _blank(schema) | fields


@dataclass
class SampleGuild:
    """All that Discord knows of a guild. Messages have only the fields that are not empty."""

    guild: Object = field(default_factory=dict)
    roles: dict[str, Object] = field(default_factory=dict)
    channels: dict[str, Object] = field(default_factory=dict)
    """Categories, channels and threads by name."""
    users: dict[str, Object] = field(default_factory=dict)
    members: dict[str, Object] = field(default_factory=dict)
    bans: list[Object] = field(default_factory=list)
    messages: dict[str, list[Object]] = field(default_factory=lambda: defaultdict(list))
    """By the ID of the channel, oldest first."""
    joined: dict[str, list[Object]] = field(default_factory=dict)
    """The users in each thread, by its ID."""
    reactors: dict[tuple[str, str, int], list[Object]] = field(default_factory=dict)
    """By message ID, emoji as in a path, and type of reaction."""
    voters: dict[tuple[str, int], list[Object]] = field(default_factory=dict)
    files: dict[str, bytes | None] = field(default_factory=dict)
    """Contents by path. None stands for a small image."""

    def id(self, name: str) -> int:
        """Return the ID of a channel, role or user."""
        return int((self.channels.get(name) or self.roles.get(name) or self.users[name])["id"])

    def history(self, name: str) -> list[Object]:
        """Return the messages of a channel or thread."""
        return self.messages[self.channels[name]["id"]]

    @property
    def message_count(self) -> int:
        """The number of all messages."""
        return sum(map(len, self.messages.values()))


def sample(messages: int = 300, seed: int = 1, more_people: int = 0) -> SampleGuild:
    """Return a community of 20 channels with so many messages, but at least about 50."""
    return _Builder(seed).build(messages, more_people)


class _Builder:
    def __init__(self, seed: int) -> None:
        self.random = Random(seed)
        self.ms = FOUNDED_MS + seed * 1000
        self.it = SampleGuild()
        self.guild_id = self.new_id()
        self.authors: list[Object] = []

    def new_id(self, later_ms: int = 1) -> str:
        self.ms += later_ms
        return str((self.ms - EPOCH_MS) << 22 | self.random.getrandbits(22))

    def image(self, folder: str, id: str) -> str:
        name = md5(f"{folder}{id}".encode()).hexdigest()
        self.it.files[f"/{folder}/{id}/{name}.png"] = None
        return name

    def build(self, messages: int, more_people: int) -> SampleGuild:
        self.add_roles()
        self.add_people(more_people)
        self.add_channels()
        self.add_guild()
        self.add_specials()
        for number in range(messages // 500):
            self.add_thread(self.random.choice(["general", "help"]), f"topic {number}", number % 9)
        places = [c for c in self.it.channels.values() if c["type"] not in (CATEGORY, FORUM)]
        places = [c for c in places if c["name"] != "quiet"]
        share = len(places) / 20
        busy = {"general": 18 * share, "off-topic": 6 * share, "lounge": 3 * share}
        weights = [busy.get(place["name"], 1) for place in places]
        count = max(messages - self.it.message_count, 0)
        for channel in self.random.choices(places, weights, k=count):
            # Talk comes in bursts. All of it takes about three years.
            pause = self.random.random() < 0.05
            self.ms += int(self.random.expovariate(count / (20_000 * DAY_MS))) if pause else 9000
            self.add_chatter(channel)
        return self.it

    def add_roles(self) -> None:
        for position, (name, granted) in enumerate(ROLES.items()):
            color = self.random.getrandbits(24) if position else 0
            self.it.roles[name] = build_object(
                "GuildRoleResponse",
                id=self.new_id() if position else self.guild_id,
                name=name,
                permissions=str(bits(granted)),
                position=position,
                color=color,
                colors=build_object("GuildRoleColorsResponse", primary_color=color),
                hoist=name == "moderator",
                managed=name == "importer",
            )

    def add_people(self, more: int) -> None:
        users = USERS | {f"guest{number}": "member" for number in range(more)}
        for name, roles in (users | {"importer": "importer", "hal": None, "ivy": None}).items():
            id = self.new_id()
            user = self.it.users[name] = build_object(
                "UserResponse", id=id, username=name, discriminator="0", global_name=name.title()
            )
            if name in ("ann", "bob", "hal"):
                user["avatar"] = self.image("avatars", id)
            if roles is not None:
                self.it.members[name] = build_object(
                    "GuildMemberResponse",
                    user=user,
                    nick="Bobby" if name == "bob" else None,
                    roles=[self.it.roles[part]["id"] for part in roles.split()],
                    joined_at=timestamp_of(id),
                )
        self.it.users["importer"]["bot"] = True
        self.it.bans.append({"user": self.it.users["ivy"], "reason": "spam"})
        self.authors = [user for name, user in self.it.users.items() if name != "importer"]

    def add_channels(self) -> None:
        for place, (category, channels) in enumerate(CHANNELS.items()):
            parent = self.add_channel(category, CATEGORY, _STAFF if category == "Staff" else {})
            parent["position"] = place
            for position, (name, (kind, overwrites)) in enumerate(channels.items()):
                channel = self.add_channel(name, kind, overwrites)
                channel |= {"parent_id": parent["id"], "position": position}
                if kind in (VOICE, STAGE):
                    channel |= {"bitrate": 64000, "user_limit": 0, "rtc_region": None}
                else:
                    channel["topic"] = f"All about {name}" if position % 2 else None
                if kind == FORUM:
                    channel["available_tags"] = [
                        build_object("ForumTagResponse", id=self.new_id(), name=tag)
                        for tag in ("open", "solved")
                    ]

    def add_channel(self, name: str, kind: int, overwrites: dict[str, str]) -> Object:
        rules = [
            {
                "id": str(self.it.id(who)),
                "type": int(who in USERS),
                "allow": str(bits(rule, "+")),
                "deny": str(bits(rule, "-")),
            }
            for who, rule in overwrites.items()
        ]
        self.it.channels[name] = build_object(
            "GuildChannelResponse",
            id=self.new_id(),
            type=kind,
            guild_id=self.guild_id,
            name=name,
            parent_id=None,
            permission_overwrites=rules,
        )
        return self.it.channels[name]

    def add_guild(self) -> None:
        emojis = [
            build_object(
                "EmojiResponse", id=self.new_id(), name=name, animated=moves, available=True
            )
            for name, moves in (("teapot", False), ("dance", True))
        ]
        sticker = build_object(
            "GuildStickerResponse",
            id=self.new_id(),
            name="Hello",
            tags="wave",
            type=2,
            format_type=1,
            available=True,
            guild_id=self.guild_id,
        )
        for emoji in emojis:
            self.it.files[f"/emojis/{emoji['id']}.{'gif' if emoji['animated'] else 'png'}"] = None
        self.it.files[f"/stickers/{sticker['id']}.png"] = None
        self.it.guild = build_object(
            "GuildWithCountsResponse",
            id=self.guild_id,
            name="Tea Garden",
            icon=self.image("icons", self.guild_id),
            owner_id=self.it.users["ann"]["id"],
            preferred_locale="en-US",
            default_message_notifications=1,
            system_channel_id=self.it.channels["introductions"]["id"],
            rules_channel_id=self.it.channels["rules"]["id"],
            roles=list(self.it.roles.values()),
            emojis=emojis,
            stickers=[sticker],
        )

    def add_thread(self, parent: str, name: str, archived: int, kind: int = 11) -> Object:
        """Add a thread with two messages. A public one has the ID of the message that began it."""
        channel, bob = self.it.channels[parent], self.it.users["bob"]
        begun = channel["type"] != FORUM and kind != 12
        id = self.say(channel, f"About {name}", flags=32)["id"] if begun else self.new_id()
        state = build_object(
            "ThreadMetadataResponse",
            archived=bool(archived),
            archive_timestamp=timestamp_of(id, 1500 * DAY_MS),
            auto_archive_duration=10080,
            create_timestamp=timestamp_of(id),
        )
        thread = self.it.channels[name] = build_object(
            "ThreadResponse",
            id=id,
            type=kind,
            guild_id=self.guild_id,
            name=name,
            parent_id=channel["id"],
            owner_id=bob["id"],
            thread_metadata=state,
        )
        self.it.joined[id] = [bob, self.it.users["cat"]]
        if channel["type"] == FORUM:
            thread["applied_tags"] = [channel["available_tags"][bool(archived)]["id"]]
            self.say(thread, f"A question about {name}", id=id, author=bob)
        elif begun:
            self.say(thread, "", type=21, author=bob, message_reference=self.to(channel, id))
        self.say(thread, f"An answer about {name}")
        return thread

    def to(self, channel: Object, message_id: str, kind: int = 0) -> Object:
        where = {"channel_id": channel["id"], "guild_id": self.guild_id}
        return {"type": kind, "message_id": message_id, **where}

    def say(self, channel: Object, content: str, **more: Any) -> Object:
        author = self.random.choice(self.authors)
        message = {"id": self.new_id(1000), "author": author, "content": content} | more
        self.it.messages[channel["id"]].append(message)
        return message

    def attach(self, channel: Object, name: str, content: bytes | None) -> Object:
        id = self.new_id()
        path = f"/attachments/{channel['id']}/{id}/{name}"
        self.it.files[path] = content
        size = 200 if content is None else len(content)
        return {"id": id, "filename": name, "size": size, "url": path, "proxy_url": path}

    def react(self, message: Object, emoji: Object, users: list[Object], bursts: int = 0) -> None:
        key = f"{emoji['name']}:{emoji['id']}" if emoji["id"] else emoji["name"]
        self.it.reactors[message["id"], key, 0] = users[bursts:]
        self.it.reactors[message["id"], key, 1] = users[:bursts]
        details = {"burst": bursts, "normal": len(users) - bursts}
        message.setdefault("reactions", []).append(
            build_object(
                "MessageReactionResponse", emoji=emoji, count=len(users), count_details=details
            )
        )

    def add_specials(self) -> None:
        """Add one of each thing that an import must bring."""
        it, say = self.it, self.say
        general, ann, bob = it.channels["general"], it.users["ann"], it.users["bob"]
        emoji, sticker = it.guild["emojis"][0], it.guild["stickers"][0]
        say(it.channels["rules"], "Be kind.", author=ann, pinned=True)
        say(it.channels["introductions"], "", type=7, author=bob)
        say(it.channels["admins"], "The key is under the samovar.", author=ann)
        first = say(general, "Welcome to the garden!", author=ann, pinned=True)
        say(general, "", type=6, author=ann, message_reference=self.to(general, first["id"]))
        self.react(first, {"id": None, "name": "👍"}, self.authors, bursts=1)
        self.react(first, {"id": emoji["id"], "name": emoji["name"]}, [bob])
        reply = self.to(general, first["id"])
        say(general, "Thank you!", type=19, author=bob, message_reference=reply, mentions=[ann])
        say(
            general,
            f"<@{bob['id']}> <@&{it.id('member')}> see <#{it.id('rules')}> <:teapot:{emoji['id']}>",
            mentions=[bob],
            mention_roles=[str(it.id("member"))],
            edited_timestamp=timestamp_of(self.new_id(), 60_000),
        )
        say(general, "", sticker_items=[{k: sticker[k] for k in ("id", "name", "format_type")}])
        files = [("notes.txt", b"tea " * 50_000), ("grüner tee.png", None)]
        say(general, "Two files", attachments=[self.attach(general, *file) for file in files])
        card = {"type": "rich", "title": "Build 7", "description": "It passed."}
        card["image"] = {"url": self.attach(general, "chart.png", None)["url"]}
        hook = build_object(
            "UserResponse", id=self.new_id(), username="Builds", discriminator="0000"
        )
        say(general, "", author=hook | {"bot": True}, webhook_id=hook["id"], embeds=[card])
        copy = build_object("MinimalContentMessageResponse", content=first["content"])
        say(
            it.channels["off-topic"],
            "",
            flags=1 << 14,
            message_reference=self.to(general, first["id"], kind=1),
            message_snapshots=[{"message": copy | {"timestamp": timestamp_of(first["id"])}}],
        )
        self.add_poll(general)
        self.add_thread("general", "picnic", archived=False)
        self.add_thread("general", "old picnic", archived=True)
        self.add_thread("general", "surprise", archived=False, kind=12)
        self.add_thread("general", "old surprise", archived=True, kind=12)
        self.add_thread("news", "release", archived=True, kind=10)
        self.add_thread("moderators", "a case", archived=False)
        self.add_thread("help", "kettle", archived=False)
        self.add_thread("help", "old kettle", archived=True)
        self.add_thread("ideas", "a pond", archived=True)

    def add_poll(self, channel: Object) -> None:
        message = self.say(channel, "")
        votes = {1: self.authors[:3], 2: self.authors[3:4], 3: []}
        self.it.voters |= {(message["id"], answer): users for answer, users in votes.items()}
        counts = [{"id": id, "count": len(u), "me_voted": False} for id, u in votes.items() if u]
        message["poll"] = build_object(
            "PollResponse",
            question={"text": "Which tea?"},
            answers=[
                {"answer_id": id, "poll_media": {"text": text}}
                for id, text in enumerate(("Green", "Black", "None"), 1)
            ],
            expiry=timestamp_of(message["id"], DAY_MS),
            results={"answer_counts": counts, "is_finalized": True},
        )

    def add_chatter(self, channel: Object) -> None:
        random, earlier = self.random, self.it.messages[channel["id"]][-20:]
        message = self.say(channel, " ".join(random.choices(WORDS, k=random.randint(1, 20))))
        chance = random.random()
        if chance < 0.1 and earlier:
            target = random.choice(earlier)["id"]
            message |= {"type": 19, "message_reference": self.to(channel, target)}
        elif 0.1 <= chance < 0.13:
            users = sorted(random.sample(self.authors, 3), key=lambda user: int(user["id"]))
            self.react(message, {"id": None, "name": random.choice(REACTIONS)}, users)
        elif 0.13 <= chance < 0.135:
            content = random.randbytes(random.randint(1, 9000))
            message["attachments"] = [self.attach(channel, "data.bin", content)]
        elif 0.135 <= chance < 0.1355:
            message["pinned"] = True
