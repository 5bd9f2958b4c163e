"""The events that each gateway session must get after a commit, computed in the simplest way."""

from collections.abc import Container, Iterator
from typing import Any

import msgspec

from hearth.core.commits import Commit
from hearth.core.events.base import CONTENT, Event, Intent
from hearth.core.events.guilds import AuditLogEntryCreate, GuildBanAdd, GuildMemberRemove
from hearth.core.models.audit import AuditEntry
from hearth.core.models.channels import Channel
from hearth.core.models.guilds import Snapshot
from hearth.core.models.threads import Thread
from hearth.core.permissions import P, resolve
from hearth.core.visibility import Views
from hearth.core.wire import parse_timestamp
from hearth.net.gateway import common
from hearth.net.gateway.connection import Gateway
from hearth.net.gateway.session import Session
from hearth.world.home import Home

PRIVATE = {3001: (11, 12), 3002: (11, 21), 3003: (11, 12, 13, 14)}
"""Members of each private channel: two DMs, one of them with a bot, and a group."""

DIRECT = {
    "MESSAGE_CREATE": Intent.DIRECT_MESSAGES,
    "MESSAGE_UPDATE": Intent.DIRECT_MESSAGES,
    "MESSAGE_DELETE": Intent.DIRECT_MESSAGES,
    "TYPING_START": Intent.DIRECT_MESSAGE_TYPING,
}
"""Intent that a bot needs for each event in DMs."""

Told = Iterator[tuple[str, dict[str, Any]]]

plain = msgspec.to_builtins


def shown(value: Any) -> Any:
    """Return a value as it appears in JSON."""
    return msgspec.json.decode(msgspec.json.encode(value))


def visible(snapshot: Snapshot, user_id: int) -> set[int]:
    """Return the channels that a member sees, checking each one."""
    member = snapshot.members[user_id]
    return {
        channel.id
        for channel in snapshot.channels.values()
        if resolve(snapshot, member, channel, 0) & P.VIEW_CHANNEL
    }


def sees_thread(
    snapshot: Snapshot, user_id: int, parent_id: int | None, members: Container[int] | None
) -> bool:
    """Return whether a member sees a thread. Only a private thread names its `members`."""
    member, parent = snapshot.members.get(user_id), snapshot.channels.get(parent_id or 0)
    if member is None or parent is None:
        return False
    sponsor_id = snapshot.sponsors().get(user_id)
    if sponsor_id is not None and not sees_thread(snapshot, sponsor_id, parent_id, members):
        return False
    bits = resolve(snapshot, member, parent, 0, capped=False)
    inside = members is None or user_id in members or bits & P.MANAGE_THREADS
    return bool(bits & P.VIEW_CHANNEL and inside)


def may_see(snapshot: Snapshot, user_id: int, thread: Thread) -> bool:
    """Return whether a member sees a thread."""
    members = thread.members if thread.channel.type == 12 else None
    return sees_thread(snapshot, user_id, thread.channel.parent_id, members)


def first_threads(snapshot: Snapshot, session: Session) -> dict[int, Thread]:
    """Return the active threads that a session gets with a guild or a channel."""
    me = session.user_id
    return {
        id: thread
        for id, thread in snapshot.threads.items()
        if may_see(snapshot, me, thread) and (me in thread.members or not session.wants_all)
    }


def accessible(snapshot: Snapshot, user_id: int, channel_id: int) -> bool:
    """Return whether a member has access to a channel's messages."""
    member, channel = snapshot.members[user_id], snapshot.channels.get(channel_id)
    if channel is None:
        thread = snapshot.thread(channel_id)
        return thread is not None and may_see(snapshot, user_id, thread)
    needs = P.VIEW_CHANNEL | P.CONNECT if channel.type == 2 else P.VIEW_CHANNEL
    return resolve(snapshot, member, channel, 0) & needs == needs


def readable(d: dict[str, Any], user_id: int) -> dict[str, Any]:
    """Return a message as a bot without the message content intent gets it."""
    d = dict(d)
    if str(user_id) not in (d["author"]["id"], *(user["id"] for user in d["mentions"])):
        d.update(content="", embeds=[], attachments=[], components=[])
        d.pop("poll", None)
    if d.get("referenced_message"):
        d["referenced_message"] = readable(d["referenced_message"], user_id)
    return d


class Oracle:
    """Computes for each commit which events each session of a gateway must get."""

    def __init__(self, gateway: Gateway) -> None:
        self.gateway = gateway
        self.expected: dict[Session, list[tuple[str, Any]]] = {}
        self.known: dict[int, dict[int, set[int]]] = {}
        self.channels: dict[int, dict[int, Channel]] = {}
        self.live: dict[tuple[Session, int], dict[str, int]] = {}
        """By session, guild and channel: the first message that arrived without history."""
        gateway.world.receivers.insert(0, self.receive)

    def watch(self, home: Home) -> None:
        """Remember the channels that everyone sees now."""
        snapshot = home.snapshot
        assert snapshot is not None
        self.known[home.key] = {i: visible(snapshot, i) for i in snapshot.members}
        self.channels[home.key] = snapshot.channels

    def receive(self, home: Home | None, before: Views | None, commit: Commit) -> None:
        """Process a commit before the hub does."""
        for session in self.gateway.sessions.values():
            told = self.expected.setdefault(session, [])
            for event in commit.tell:
                if (
                    event.to == "user"
                    and event.user_id == session.user_id
                    and session.intents & event.intent
                ):
                    told.append((event.name, shown(event.data(self.gateway.world.nowhere))))
                elif home is not None and self.may_in_private(home, session, event):
                    told.append((event.name, shown(event.data(home))))
            if home is not None and home.key in session.guilds:
                told += self.of_guild(home, session, commit)
        if home is not None and home.snapshot is not None and home.snapshot.guild is not None:
            self.watch(home)

    def may_in_private(self, home: Home, session: Session, event: Event) -> bool:
        """Return whether a session gets an event of a private channel. Only its members do."""
        snapshot = home.snapshot
        if snapshot is None or snapshot.guild is not None:
            return False
        if event.to not in ("channel", "messages"):
            return False
        if event.name == "CHANNEL_RECIPIENT_ADD" and event.user_id == session.user_id:
            return False
        return session.user_id in snapshot.recipients and bool(
            session.wants_all or session.intents & DIRECT.get(event.name, 0)
        )

    def of_guild(
        self, home: Home, session: Session, commit: Commit
    ) -> Iterator[tuple[str, dict[str, Any]]]:
        """Return the events that a session in the guild must get."""
        snapshot = home.snapshot
        assert snapshot is not None
        user_id = session.user_id
        if not snapshot.admits(user_id) or self.known[home.key][user_id] - visible(
            snapshot, user_id
        ):
            self.live.pop((session, home.key), None)
        if user_id not in snapshot.members:
            if session.intents & Intent.GUILDS:
                yield "GUILD_DELETE", {"id": str(home.key), **_removal(session, commit)}
            return
        if snapshot.is_stranded(user_id):
            if session.intents & Intent.GUILDS:
                yield "GUILD_DELETE", {"id": str(home.key), "unavailable": True}
            return
        sees, saw = visible(snapshot, user_id), self.known[home.key][user_id]
        if session.intents & Intent.GUILDS:
            for channel_id in sorted(saw - sees):
                yield "CHANNEL_DELETE", self.channel(home, self.channels[home.key][channel_id])
            for channel_id in sorted(sees - saw):
                yield "CHANNEL_CREATE", self.channel(home, snapshot.channels[channel_id])
            yield from self.of_gained(home, session, sorted(sees - saw))
            yield from self.of_kept(home, session, sorted(sees & saw))
        for event in commit.tell:
            yield from self.of_event(home, session, sees, event)
        moved = [e for e in commit.tell if e.name in ("GUILD_MEMBER_ADD", "GUILD_MEMBER_REMOVE")]
        if session.wants_all and any(home.user(each.user_id).bot for each in moved):
            yield "GUILD_APPLICATION_COMMAND_INDEX_UPDATE", {"guild_id": str(home.key)}

    def of_gained(self, home: Home, session: Session, channel_ids: list[int]) -> Told:
        """Return the events that follow those of gained channels. Only threads have some."""
        yield from ()

    def of_kept(self, home: Home, session: Session, channel_ids: list[int]) -> Told:
        """Return the events about channels that stay visible. Only threads have some."""
        yield from ()

    def of_event(self, home: Home, session: Session, sees: set[int], event: Event) -> Told:
        """Return what a session in the guild gets of one event."""
        assert home.snapshot is not None
        if event.to != "user" and self.may(home.snapshot, sees, session, event):
            d = shown(event.data(home))
            if event.content and not session.intents & CONTENT:
                d = readable(d, session.user_id)
            if event.name in ("MESSAGE_CREATE", "MESSAGE_UPDATE"):
                yield from self.of_message(home.snapshot, session, event.name, d)
            else:
                yield event.name, d

    def of_message(self, snapshot: Snapshot, session: Session, name: str, d: Any) -> Told:
        """Leave out messages from before a session's time, unless it may read the history."""
        member, channel = snapshot.members[session.user_id], snapshot.channel(int(d["channel_id"]))
        live = self.live.setdefault((session, member.guild_id), {})

        def known(message: Any) -> bool:
            own = message["author"]["id"] == str(member.user_id)
            return own or int(message["id"]) >= live.get(message["channel_id"], 1 << 63)

        edited_ms = parse_timestamp(d["edited_timestamp"] or "") or 0
        edit_age_ms = self.gateway.world.wall_ms() - edited_ms
        if not resolve(snapshot, member, channel, 0) & P.READ_MESSAGE_HISTORY:
            if name == "MESSAGE_CREATE":
                live.setdefault(d["channel_id"], int(d["id"]))
            elif not known(d) and (session.wants_all or edit_age_ms >= 30_000):
                return
            if d.get("referenced_message") and not known(d["referenced_message"]):
                del d["referenced_message"]
        yield name, d

    def may_audit(self, snapshot: Snapshot, user_id: int, entry: AuditEntry) -> bool:
        """Return whether a member may read an entry of the audit log."""
        member = snapshot.members[user_id]
        if not resolve(snapshot, member, None, 0) & P.VIEW_AUDIT_LOG:
            return False
        about_id = entry.target_id if 10 <= entry.action_type <= 15 else entry.channel_id
        if not about_id:
            return True
        if 72 <= entry.action_type <= 75:
            return accessible(snapshot, user_id, about_id)
        channel = (self.channels[entry.guild_id] | snapshot.channels)[about_id]
        needs = P.READ_MESSAGE_HISTORY if 110 <= entry.action_type <= 112 else P.VIEW_CHANNEL
        return bool(resolve(snapshot, member, channel, 0) & needs)

    def channel(self, home: Home, channel: Channel) -> Any:
        """Return a channel as events show it."""
        return shown(common.channel_object(channel, home.last_id(channel.id), in_event=True))

    def may(self, snapshot: Snapshot, sees: set[int], session: Session, event: Event) -> bool:
        """Apply the rules for receivers, one after the other."""
        about = event.user_id if event.small else None
        if event.to == "channel" and event.channel_id not in sees:
            return False
        if event.to == "place" and event.channel_id not in (0, *sees):
            return False
        if event.to == "messages" and not accessible(snapshot, session.user_id, event.channel_id):
            return False
        if not session.intents & event.intent:
            return event.name == "GUILD_MEMBER_UPDATE" and about == session.user_id
        if isinstance(event, AuditLogEntryCreate):
            return self.may_audit(snapshot, session.user_id, event.entry)
        if event.name.startswith("INTEGRATION_"):
            member = snapshot.members[session.user_id]
            return bool(resolve(snapshot, member, None, 0) & P.MANAGE_GUILD)
        if event.name == "PRESENCE_UPDATE" and not session.wants_all:
            return about != session.user_id
        return True


def _removal(session: Session, commit: Commit) -> dict[str, str]:
    """Return what a session is told of the reason why a guild disappeared."""
    mine = [each for each in commit.tell if session.wants_all]
    if any(isinstance(e, GuildBanAdd) and e.ban.user_id == session.user_id for e in mine):
        return {"removal": "banned"}
    gone = [e for e in mine if isinstance(e, GuildMemberRemove) and e.user_id == session.user_id]
    return {"removal": "kicked"} if any(each.kicked for each in gone) else {}
