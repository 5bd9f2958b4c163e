"""Generates three years of a server's life as rows and log entries, which a seed decides."""

import json
import random
from collections.abc import Sequence
from itertools import accumulate
from typing import Any

from msgspec import Struct
from msgspec.structs import replace

from hearth.core.guilds.audit_log import AuditAction, AuditEntry
from hearth.core.guilds.bans import Ban
from hearth.core.guilds.channels import Channel, ChannelType, Overwrite, OverwriteType
from hearth.core.guilds.invites import Invite
from hearth.core.guilds.members import Member
from hearth.core.guilds.models import Guild
from hearth.core.guilds.roles import Role
from hearth.core.ids import first_id
from hearth.core.messages.dms.models import Recipient, dm_pair_key
from hearth.core.messages.log import EntryKind, LogEntry
from hearth.core.messages.models import Message, MessageType
from hearth.core.messages.polls.models import OpenPoll, Poll, PollAnswer, vote_mark
from hearth.core.messages.reactions import ReactionEmoji
from hearth.core.messages.record import encode_record
from hearth.core.moderation.member_records import JoinSource, LastSeen
from hearth.core.permissions import DEFAULT_PERMISSIONS, P
from hearth.core.threads.forums import ForumTag
from hearth.core.threads.models import ThreadCount, ThreadMember, searchable_name
from hearth.core.users.auth.models import Account
from hearth.core.users.models import Application, Credential, ReadState, User
from hearth.core.users.relationships import Relationship, RelationshipType
from hearth.core.users.usernames import skeleton
from perf.support.seed import BOT_FLAGS, create_token
from perf.support.year_dataset import EMOJI, ActiveChannel, enrich, later_changes, vocabulary
from tests.support.lived_in.model import ACCOUNTS, SEED, LivedIn, Shape

HOUR_MS, DAY_MS = 3_600_000, 86_400_000
AGE_MS = 3 * 365 * DAY_MS
CATEGORY_SIZE = 10
CROWD_TOKENS = 100
OTHER_GUILD_MEMBERS, OTHER_GUILD_CHANNELS = 100, 20
STAFF_PERMISSIONS = (
    P.BAN_MEMBERS
    | P.KICK_MEMBERS
    | P.MODERATE_MEMBERS
    | P.MANAGE_GUILD
    | P.MANAGE_ROLES
    | P.MANAGE_MESSAGES
    | P.MANAGE_THREADS
    | P.MENTION_EVERYONE
    | P.VIEW_AUDIT_LOG
)


class Content:
    """The server as of `now_ms`. `entries` are in the order in which the log must get them."""

    def __init__(self, shape: Shape, now_ms: int, password_hash: str, seed: int = SEED) -> None:
        self.rows: list[Struct] = []
        self.entries: list[LogEntry] = []
        self._shape = shape
        self._now_ms = now_ms
        self._founded_ms = now_ms - AGE_MS
        self._rng = random.Random(seed)
        self._id_count = 0
        self._words = vocabulary()
        self._word_weights = [*accumulate(1 / (i + 2.7) for i in range(len(self._words)))]
        self.manifest = LivedIn(shape=shape, words=self._words[:50])
        self._add_accounts(password_hash)
        self._add_guild()
        self._add_channels()
        self._add_invites()
        self._add_members()
        self._add_threads()
        self._add_history()
        self._add_popular_messages()
        self._add_spam()
        self._add_read_states()
        self._add_moderation()
        self._add_other_guilds()
        self._add_friends()
        self.entries.sort(key=lambda entry: entry.id)

    def _make_id(self, at_ms: int | None = None) -> int:
        self._id_count += 1
        return first_id(at_ms or self._founded_ms) + self._id_count

    def _spread(self, count: int, start_days: float = 1094, end_days: float = 1) -> list[int]:
        """Return evenly spaced times between two numbers of days ago."""
        step = (start_days - end_days) / count
        return [self._now_ms - int((start_days - i * step) * DAY_MS) for i in range(count)]

    def _pick_skewed(self, ids: Sequence[int]) -> int:
        """Pick an ID, and prefer the first ones."""
        return ids[int(len(ids) * self._rng.random() ** 3)]

    def _make_text(self, words: int) -> str:
        return " ".join(self._rng.choices(self._words, cum_weights=self._word_weights, k=words))

    def _add_user(self, name: str, at_ms: int | None = None, *, bot: bool = False) -> int:
        user_id = self._make_id(at_ms)
        self.rows.append(
            User(
                id=user_id,
                username=name,
                skeleton=skeleton(name),
                global_name=name.title(),
                bot=bot,
            )
        )
        return user_id

    def _add_token(self, user_id: int) -> None:
        stored, self.manifest.tokens[user_id] = create_token(user_id, self._now_ms)
        self.rows.append(stored)

    def _draft(self, channel_id: int, author_id: int, at_ms: int, **fields: Any) -> Message:
        return Message(
            id=self._make_id(at_ms),
            channel_id=channel_id,
            author_id=author_id,
            type=int(MessageType.DEFAULT),
            content=self._make_text(10),
            **fields,
        )

    def _post(self, aggregate_id: int, message: Message) -> int:
        entry = LogEntry(EntryKind.CREATE, message.channel_id, message.id, encode_record(message))
        entry.aggregate_id = aggregate_id
        self.entries.append(entry)
        return message.id

    def _add_accounts(self, password_hash: str) -> None:
        users = self.manifest.users
        for name in ACCOUNTS:
            users[name] = self._add_user(name)
            self.rows.append(Credential(user_id=users[name], password_hash=password_hash))
        bot = users["bot"] = self._add_user("bot", bot=True)
        for user_id in users.values():
            self._add_token(user_id)
        self.rows += [
            Account(user_id=users["owner"], operator=True),
            Application(id=bot, bot_id=bot, owner_id=users["owner"], name="bot", flags=BOT_FLAGS),
        ]

    def _add_empty_guild(self, name: str, owner_id: int) -> int:
        guild = self._make_id()
        self.rows += [
            Guild(id=guild, name=name, owner_id=owner_id, default_message_notifications=1),
            Role(id=guild, guild_id=guild, name="@everyone", permissions=DEFAULT_PERMISSIONS),
        ]
        return guild

    def _add_role(self, name: str, position: int, **fields: Any) -> int:
        role_id, guild = self._make_id(), self.manifest.guild
        self.rows.append(Role(id=role_id, guild_id=guild, name=name, position=position, **fields))
        return role_id

    def _add_guild(self) -> None:
        manifest, users, count = self.manifest, self.manifest.users, self._shape.roles
        guild = manifest.guild = self._add_empty_guild("Old Town", users["owner"])
        manifest.roles = [
            self._add_role(f"role {i}", 1 + i, hoist=i % 10 == 2, mentionable=True)
            for i in range(count)
        ]
        manifest.staff_role = self._add_role(
            "staff", count + 1, permissions=STAFF_PERMISSIONS, hoist=True
        )
        bot_role = self._add_role(
            "bot", count + 2, permissions=P.ADMINISTRATOR, managed=True, bot_id=users["bot"]
        )
        roles = {"mod": (manifest.staff_role,), "member": (manifest.roles[0],), "bot": (bot_role,)}
        for name, user_id in users.items():
            joined_ms = self._now_ms - DAY_MS if name == "spammer" else self._founded_ms
            held = roles.get(name, ())
            self.rows += [
                Member(guild_id=guild, user_id=user_id, joined_at_ms=joined_ms, roles=held),
                LastSeen(user_id=user_id, day=self._now_ms // DAY_MS),
            ]

    def _add_channel(self, guild: int, kind: ChannelType, name: str, **fields: Any) -> int:
        channel_id = self._make_id()
        self.rows.append(Channel(id=channel_id, guild_id=guild, type=kind, name=name, **fields))
        return channel_id

    def _add_channels(self) -> None:
        manifest, guild = self.manifest, self.manifest.guild
        # The forum and the voice channel count too.
        positions = range(self._shape.channels - 2)
        size = min(CATEGORY_SIZE, len(positions) // 2)
        for number, start in enumerate(positions[::size]):
            overwrites: tuple[Overwrite, ...] = ()
            if number % 2:
                role = int(OverwriteType.ROLE)
                overwrites = (
                    Overwrite(guild, role, 0, P.VIEW_CHANNEL),
                    Overwrite(manifest.roles[number // 2], role, P.VIEW_CHANNEL, 0),
                    Overwrite(manifest.staff_role, role, P.VIEW_CHANNEL, 0),
                )
            kind = ChannelType.GUILD_CATEGORY
            category = self._add_channel(
                guild, kind, f"part {number}", position=start, overwrites=overwrites
            )
            manifest.categories.append(category)
            for position in positions[start + 1 : start + size]:
                channel_id = self._add_channel(
                    guild,
                    ChannelType.GUILD_TEXT,
                    f"{self._words[position]}-{position}" if manifest.channels else "general",
                    position=position,
                    parent_id=category,
                    overwrites=overwrites,
                    topic=self._make_text(8),
                )
                manifest.channels.append(channel_id)
        manifest.tags = [self._make_id() for _ in range(8)]
        tags = tuple(ForumTag(id=id, name=f"tag {i}") for i, id in enumerate(manifest.tags))
        manifest.forum = self._add_channel(
            guild, ChannelType.GUILD_FORUM, "help", available_tags=tags
        )
        manifest.voice = self._add_channel(
            guild, ChannelType.GUILD_VOICE, "lounge", bitrate=64_000, user_limit=0
        )

    def _add_invites(self) -> None:
        manifest = self.manifest
        for i, at_ms in enumerate(self._spread(self._shape.invites)):
            invite = Invite(
                code=f"invite{i}",
                guild_id=manifest.guild,
                channel_id=manifest.channels[0],
                inviter_id=manifest.users["owner"],
                created_at_ms=at_ms,
                uses=self._shape.members // self._shape.invites,
            )
            self.rows.append(invite)
            manifest.invites.append(invite.code)

    def _add_members(self) -> None:
        manifest, rng, guild = self.manifest, self._rng, self.manifest.guild
        count = self._shape.members - len(manifest.users)
        for i, at_ms in enumerate(self._spread(count)):
            user_id = self._add_user(f"{self._words[i % len(self._words)]}{i}", at_ms)
            manifest.crowd.append(user_id)
            roles: set[int] = set()
            if i % 3:
                roles = {self._pick_skewed(manifest.roles) for _ in range(rng.randrange(5))}
                roles.add(manifest.roles[0])
            code = manifest.invites[i * len(manifest.invites) // count]
            inviter_id = manifest.users["owner"]
            self.rows += [
                Member(
                    guild_id=guild, user_id=user_id, joined_at_ms=at_ms, roles=(*sorted(roles),)
                ),
                JoinSource(guild_id=guild, user_id=user_id, code=code, inviter_id=inviter_id),
                LastSeen(user_id=user_id, day=rng.randint(at_ms, self._now_ms) // DAY_MS),
            ]
        for user_id in manifest.crowd[:CROWD_TOKENS]:
            self._add_token(user_id)

    def _add_threads(self) -> None:
        manifest, shape = self.manifest, self._shape
        archived = self._spread(shape.archived_threads, end_days=10)
        active = self._spread(shape.active_threads, start_days=2)
        for threads, times in (
            (manifest.archived_threads, archived),
            (manifest.active_threads, active),
        ):
            for i, at_ms in enumerate(times):
                authors = self._rng.sample(manifest.crowd, 3)
                if i % 4 == 0:
                    authors.append(manifest.users["regular"])
                parent_id = manifest.channels[0] if i % 4 == 3 else manifest.forum
                threads.append(self._add_thread(parent_id, authors, at_ms))

    def _add_thread(self, parent_id: int, authors: list[int], at_ms: int) -> int:
        """Add a thread with one message by each author. It is archived after a week."""
        guild, is_post = self.manifest.guild, parent_id == self.manifest.forum
        thread_id, name = self._make_id(at_ms), self._make_text(5)
        archived_ms = at_ms + 7 * DAY_MS
        is_archived = archived_ms < self._now_ms
        self.rows += [
            Channel(
                id=thread_id,
                guild_id=guild,
                type=ChannelType.PUBLIC_THREAD,
                name=name,
                name_words=searchable_name(name),
                parent_id=parent_id,
                owner_id=authors[0],
                archived=is_archived,
                auto_archive_duration=7 * 24 * 60,
                archive_changed_ms=archived_ms if is_archived else at_ms,
                created_at_ms=at_ms,
                applied_tags=(self._rng.choice(self.manifest.tags),) if is_post else (),
            ),
            ThreadCount(thread_id=thread_id, starter_id=thread_id if is_post else 0),
        ]
        for i, user_id in enumerate(authors):
            self.rows.append(
                ThreadMember(
                    thread_id=thread_id, user_id=user_id, guild_id=guild, joined_at_ms=at_ms
                )
            )
            message = self._draft(thread_id, user_id, at_ms + 1000 * i)
            if is_post and i == 0:
                message = replace(message, id=thread_id)
            self._post(guild, message)
        return thread_id

    def _add_history(self) -> None:
        """Fill the text channels. A tenth of the messages are from the last week."""
        manifest, rng, count = self.manifest, self._rng, self._shape.messages
        times = self._spread(count - count // 10, end_days=7) + self._spread(count // 10, 7, 0.1)
        people = [manifest.users["member"], *manifest.crowd[:CROWD_TOKENS]]
        rooms = {id: ActiveChannel(id, manifest.guild, people, 1) for id in manifest.channels}
        for i, at_ms in enumerate(times):
            room = rooms[self._pick_skewed(manifest.channels) if i % 2 else manifest.channels[0]]
            author_id = rng.choice(manifest.crowd)
            if i % 20 < 2:
                author_id = manifest.users["regular"]
            message = enrich(rng, manifest.roles, room, self._draft(room.id, author_id, at_ms))
            self._post(manifest.guild, message)
            if i == 0:
                manifest.old_message = message.id
                continue
            for entry in later_changes(rng, room, message, at_ms):
                entry.aggregate_id = manifest.guild
                self.entries.append(entry)
            room.last = [message.id]

    def _add_popular_messages(self) -> None:
        manifest, at_ms = self.manifest, self._now_ms - HOUR_MS
        guild, general, owner = manifest.guild, manifest.channels[0], manifest.users["owner"]
        manifest.popular_message = self._post(guild, self._draft(general, owner, at_ms))
        answers = (PollAnswer("Saturday"), PollAnswer("Sunday"))
        poll = Poll(question="Which day?", answers=answers, ends_at_ms=at_ms + 30 * DAY_MS)
        manifest.poll = self._post(guild, self._draft(general, owner, at_ms, poll=poll))
        self.rows.append(
            OpenPoll(message_id=manifest.poll, channel_id=general, ends_at_ms=poll.ends_at_ms)
        )

        def mark(message_id: int, user_id: int, name: bytes, label: bytes = b"") -> None:
            entry = LogEntry(
                EntryKind.MARK, general, message_id, name=name, user_id=user_id, label=label
            )
            self.entries.append(replace(entry, at_ms=at_ms, aggregate_id=guild))

        for i, user_id in enumerate(manifest.crowd[: self._shape.reactions]):
            emoji = ReactionEmoji(None, EMOJI[max(0, i % 10 - 7)])
            mark(manifest.popular_message, user_id, emoji.mark, emoji.label)
        for i, user_id in enumerate(manifest.crowd[: self._shape.votes]):
            mark(manifest.poll, user_id, vote_mark(1 + i % 2))

    def _add_spam(self) -> None:
        manifest, at_ms = self.manifest, self._now_ms - 2 * HOUR_MS
        spammer = manifest.users["spammer"]
        for channel_id in manifest.channels[:3]:
            self._post(manifest.guild, self._draft(channel_id, spammer, at_ms))
        manifest.spam_post = self._add_thread(manifest.forum, [spammer], at_ms)

    def _add_read_states(self) -> None:
        """Let each member stop reading three channels at some time."""
        manifest = self.manifest
        for user_id, at_ms in zip(
            manifest.crowd, self._spread(self._shape.read_states // 3), strict=False
        ):
            for channel_id in (manifest.channels[0], *self._rng.sample(manifest.channels[1:], 2)):
                self.rows.append(
                    ReadState(
                        user_id=user_id, channel_id=channel_id, last_message_id=first_id(at_ms)
                    )
                )

    def _add_moderation(self) -> None:
        """Add the bans, and fill the rest of the audit log with the bot's role grants."""
        manifest, shape = self.manifest, self._shape

        def audit(name: str, action: AuditAction, target_id: int, at_ms: int, **more: Any) -> None:
            entry = AuditEntry(
                id=self._make_id(at_ms),
                guild_id=manifest.guild,
                user_id=manifest.users[name],
                action_type=action,
                target_id=target_id,
                **more,
            )
            self.rows.append(entry)

        for i, at_ms in enumerate(self._spread(shape.bans)):
            user_id = self._add_user(f"banned{i}", at_ms)
            manifest.banned.append(user_id)
            self.rows.append(
                Ban(
                    guild_id=manifest.guild, user_id=user_id, reason="Spam", id=self._make_id(at_ms)
                )
            )
            audit("mod", AuditAction.MEMBER_BAN_ADD, user_id, at_ms, reason="Spam")
        role = {"id": str(manifest.roles[0]), "name": "role 0"}
        changes = json.dumps([{"key": "$add", "new_value": [role]}]).encode()
        for at_ms in self._spread(max(1, shape.audit_entries - shape.bans)):
            user_id = self._rng.choice(manifest.crowd)
            audit("bot", AuditAction.MEMBER_ROLE_UPDATE, user_id, at_ms, changes=changes)

    def _add_other_guilds(self) -> None:
        """Add small communities, in which each channel has a message that `busy` hasn't read."""
        manifest, busy = self.manifest, self.manifest.users["busy"]
        for number in range(self._shape.other_guilds):
            people = self._rng.sample(manifest.crowd, min(OTHER_GUILD_MEMBERS, len(manifest.crowd)))
            guild = self._add_empty_guild(f"Club {number}", people[0])
            manifest.other_guilds.append(guild)
            self.rows += [
                Member(guild_id=guild, user_id=user_id, joined_at_ms=self._now_ms - 30 * DAY_MS)
                for user_id in (busy, *people)
            ]
            for i in range(OTHER_GUILD_CHANNELS):
                channel = self._add_channel(guild, ChannelType.GUILD_TEXT, f"room-{i}", position=i)
                self._post(guild, self._draft(channel, busy, self._now_ms - 5 * DAY_MS))
                self._post(guild, self._draft(channel, people[0], self._now_ms - 4 * DAY_MS))

    def _add_friends(self) -> None:
        manifest, busy = self.manifest, self.manifest.users["busy"]
        for friend, at_ms in zip(manifest.crowd, self._spread(self._shape.friends), strict=False):
            dm, pair = self._make_id(at_ms), dm_pair_key(busy, friend)
            manifest.dms.append(dm)
            self.rows.append(Channel(id=dm, guild_id=None, type=ChannelType.DM, name="", pair=pair))
            for user_id, other_id in ((friend, busy), (busy, friend)):
                kind = RelationshipType.FRIEND
                self.rows += [
                    Recipient(channel_id=dm, user_id=user_id, joined_at_ms=at_ms, open=True),
                    Relationship(user_id=user_id, other_id=other_id, type=kind, since_ms=at_ms),
                ]
                self._post(dm, self._draft(dm, user_id, at_ms))
