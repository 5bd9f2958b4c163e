"""The events that each gateway session must get after a commit, computed in the simplest way."""

from collections.abc import Container, Iterable, Iterator
from typing import Any

import msgspec

from hearth.core.commits import Commit
from hearth.core.events.base import CONTENT_INTENT, Event, Intent
from hearth.core.guilds.audit_log import AuditEntry
from hearth.core.guilds.channels import Channel
from hearth.core.guilds.events import AuditLogEntryCreate, GuildBanAdd, GuildMemberRemove
from hearth.core.guilds.models import Snapshot
from hearth.core.permissions import P, resolve_permissions
from hearth.core.serialization import parse_timestamp
from hearth.core.threads.models import Thread
from hearth.core.users.events import FriendPresence, SessionsReplace
from hearth.core.visibility import VisibilityIndex
from hearth.net.gateway import ready_guild
from hearth.net.gateway.connection import Gateway
from hearth.net.gateway.session import Session
from hearth.runtime.aggregate import Aggregate

DM_RECIPIENTS = {3001: (11, 12), 3002: (11, 21), 3003: (11, 12, 13, 14)}
"""Members of each DM: two DMs, one of them with a bot, and a group."""

DM_INTENTS = {
    "MESSAGE_CREATE": Intent.DIRECT_MESSAGES,
    "MESSAGE_UPDATE": Intent.DIRECT_MESSAGES,
    "MESSAGE_DELETE": Intent.DIRECT_MESSAGES,
    "TYPING_START": Intent.DIRECT_MESSAGE_TYPING,
}
"""Intent that a bot needs for each event in DMs."""

ExpectedEvents = Iterator[tuple[str, dict[str, Any]]]

plain = msgspec.to_builtins


def as_json(value: Any) -> Any:
    """Return a value as it appears in JSON."""
    return msgspec.json.decode(msgspec.json.encode(value))


def visible_channels(snapshot: Snapshot, user_id: int) -> set[int]:
    """Return the channels that a member sees, checking each one."""
    member = snapshot.members[user_id]
    return {
        channel.id
        for channel in snapshot.channels.values()
        if resolve_permissions(snapshot, member, channel, 0) & P.VIEW_CHANNEL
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
    bits = resolve_permissions(snapshot, member, parent, 0, capped=False)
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
        if may_see(snapshot, me, thread) and (me in thread.members or not session.is_user)
    }


def can_access(snapshot: Snapshot, user_id: int, channel_id: int) -> bool:
    """Return whether a member has access to a channel's messages."""
    member, channel = snapshot.members[user_id], snapshot.channels.get(channel_id)
    if channel is None:
        thread = snapshot.thread(channel_id)
        return thread is not None and may_see(snapshot, user_id, thread)
    needs = P.VIEW_CHANNEL | P.CONNECT if channel.type == 2 else P.VIEW_CHANNEL
    return resolve_permissions(snapshot, member, channel, 0) & needs == needs


def without_content(d: dict[str, Any], user_id: int) -> dict[str, Any]:
    """Return a message as a bot without the message content intent gets it."""
    d = dict(d)
    if str(user_id) not in (d["author"]["id"], *(user["id"] for user in d["mentions"])):
        d.update(content="", embeds=[], attachments=[], components=[])
        d.pop("poll", None)
    if d.get("referenced_message"):
        d["referenced_message"] = without_content(d["referenced_message"], user_id)
    return d


class EventOracle:
    """Computes for each commit which events each session of a gateway must get."""

    def __init__(self, gateway: Gateway) -> None:
        self.gateway = gateway
        self.expected: dict[Session, list[tuple[str, Any]]] = {}
        self.known: dict[int, dict[int, set[int]]] = {}
        self.channels: dict[int, dict[int, Channel]] = {}
        self.live: dict[tuple[Session, int], dict[str, int]] = {}
        """By session, guild and channel: the first message that arrived without history."""
        gateway.runtime.receivers.insert(0, self.receive)
        gateway.runtime.presence.guilds.listeners.insert(0, self.receive_presence)
        send_to_user = gateway.hub.router.send_to_user

        def observe(event: Event, *arguments: Any) -> None:
            if type(event) is SessionsReplace or (
                type(event) is FriendPresence and not event.is_hidden
            ):
                self.receive_presence(None, event)
            send_to_user(event, *arguments)

        gateway.hub.router.send_to_user = observe

    def receive_presence(self, home: Aggregate | None, event: Event, quiet: bool = False) -> None:
        """Process an event that is in no commit."""
        if not quiet:
            self.receive(home, None, Commit(0, 0, 0, events=[event]))

    def watch(self, home: Aggregate) -> None:
        """Remember the channels that everyone sees now."""
        snapshot = home.snapshot
        assert snapshot is not None
        self.known[home.id] = {i: visible_channels(snapshot, i) for i in snapshot.members}
        self.channels[home.id] = snapshot.channels

    def receive(
        self, home: Aggregate | None, before: VisibilityIndex | None, commit: Commit
    ) -> None:
        """Process a commit before the hub does."""
        for session in self.gateway.sessions.values():
            received = self.expected.setdefault(session, [])
            is_in_guild = home is not None and home.id in session.guilds
            for event in commit.events:
                if is_in_guild and event.name == "USER_CASES_UPDATE":
                    continue  # It has its place among the guild's events.
                if (
                    event.to == "user"
                    and event.user_id == session.user_id
                    and session.intents & event.intent
                ):
                    received.append(
                        (event.name, as_json(event.data(self.gateway.runtime.null_aggregate)))
                    )
                elif home is not None and self.may_in_private(home, session, event):
                    received.append((event.name, as_json(event.data(home))))
            if home is not None and is_in_guild:
                received += self.of_guild(home, session, commit)
        if home is not None and home.snapshot is not None and home.snapshot.guild is not None:
            self.watch(home)

    def may_in_private(self, home: Aggregate, session: Session, event: Event) -> bool:
        """Return whether a session gets an event of a DM. Only its members do."""
        snapshot = home.snapshot
        if snapshot is None or snapshot.guild is not None:
            return False
        if event.to not in ("channel", "messages"):
            return False
        if event.name == "CHANNEL_RECIPIENT_ADD" and event.user_id == session.user_id:
            return False
        return session.user_id in snapshot.recipients and bool(
            session.is_user or session.intents & DM_INTENTS.get(event.name, 0)
        )

    def of_guild(
        self, home: Aggregate, session: Session, commit: Commit
    ) -> Iterator[tuple[str, dict[str, Any]]]:
        """Return the events that a session in the guild must get."""
        snapshot = home.snapshot
        assert snapshot is not None
        user_id = session.user_id
        if not snapshot.can_access(user_id) or self.known[home.id][user_id] - visible_channels(
            snapshot, user_id
        ):
            self.live.pop((session, home.id), None)
        if user_id not in snapshot.members:
            if session.intents & Intent.GUILDS:
                yield "GUILD_DELETE", {"id": str(home.id), **_removal(session, commit)}
            yield from _notices(session, commit.events)
            return
        if snapshot.is_stranded(user_id):
            if session.intents & Intent.GUILDS:
                yield "GUILD_DELETE", {"id": str(home.id), "unavailable": True}
            return
        sees, saw = visible_channels(snapshot, user_id), self.known[home.id][user_id]
        if session.intents & Intent.GUILDS:
            for channel_id in sorted(saw - sees):
                yield "CHANNEL_DELETE", self.channel(home, self.channels[home.id][channel_id])
            for channel_id in sorted(sees - saw):
                yield "CHANNEL_CREATE", self.channel(home, snapshot.channels[channel_id])
            yield from self.of_gained(home, session, sorted(sees - saw))
            yield from self.of_kept(home, session, sorted(sees & saw))
        for event in commit.events:
            yield from _notices(session, [event])
            yield from self.of_event(home, session, sees, event)
        moved = [e for e in commit.events if e.name in ("GUILD_MEMBER_ADD", "GUILD_MEMBER_REMOVE")]
        if session.is_user and any(home.user(item.user_id).bot for item in moved):
            yield "GUILD_APPLICATION_COMMAND_INDEX_UPDATE", {"guild_id": str(home.id)}

    def of_gained(
        self, home: Aggregate, session: Session, channel_ids: list[int]
    ) -> ExpectedEvents:
        """Return the events that follow those of gained channels. Only threads have some."""
        yield from ()

    def of_kept(self, home: Aggregate, session: Session, channel_ids: list[int]) -> ExpectedEvents:
        """Return the events about channels that stay visible. Only threads have some."""
        yield from ()

    def of_event(
        self, home: Aggregate, session: Session, sees: set[int], event: Event
    ) -> ExpectedEvents:
        """Return what a session in the guild gets of one event."""
        assert home.snapshot is not None
        if event.to != "user" and self.may(home.snapshot, sees, session, event):
            d = as_json(event.data(home))
            if event.content and not session.intents & CONTENT_INTENT:
                d = without_content(d, session.user_id)
            if event.name in ("MESSAGE_CREATE", "MESSAGE_UPDATE"):
                yield from self.of_message(home.snapshot, session, event.name, d)
            else:
                yield event.name, d

    def of_message(self, snapshot: Snapshot, session: Session, name: str, d: Any) -> ExpectedEvents:
        """Leave out messages from before a session's time, unless it may read the history."""
        member, channel = snapshot.members[session.user_id], snapshot.channel(int(d["channel_id"]))
        live = self.live.setdefault((session, member.guild_id), {})

        def known(message: Any) -> bool:
            own = message["author"]["id"] == str(member.user_id)
            return own or int(message["id"]) >= live.get(message["channel_id"], 1 << 63)

        edited_ms = parse_timestamp(d["edited_timestamp"] or "") or 0
        edit_age_ms = self.gateway.runtime.wall_ms() - edited_ms
        if not resolve_permissions(snapshot, member, channel, 0) & P.READ_MESSAGE_HISTORY:
            if name == "MESSAGE_CREATE":
                live.setdefault(d["channel_id"], int(d["id"]))
            elif not known(d) and (session.is_user or edit_age_ms >= 30_000):
                return
            if d.get("referenced_message") and not known(d["referenced_message"]):
                del d["referenced_message"]
        yield name, d

    def may_audit(self, snapshot: Snapshot, user_id: int, entry: AuditEntry) -> bool:
        """Return whether a member may read an entry of the audit log."""
        member = snapshot.members[user_id]
        if not resolve_permissions(snapshot, member, None, 0) & P.VIEW_AUDIT_LOG:
            return False
        about_id = entry.target_id if 10 <= entry.action_type <= 15 else entry.channel_id
        if not about_id:
            return True
        if 72 <= entry.action_type <= 75:
            return can_access(snapshot, user_id, about_id)
        channel = (self.channels[entry.guild_id] | snapshot.channels)[about_id]
        needs = P.READ_MESSAGE_HISTORY if 110 <= entry.action_type <= 112 else P.VIEW_CHANNEL
        return bool(resolve_permissions(snapshot, member, channel, 0) & needs)

    def channel(self, home: Aggregate, channel: Channel) -> Any:
        """Return a channel as events show it."""
        return as_json(ready_guild.channel_object(channel, home.last_id(channel.id), in_event=True))

    def may(self, snapshot: Snapshot, sees: set[int], session: Session, event: Event) -> bool:
        """Apply the rules for receivers, one after the other."""
        about = event.user_id if event.small else None
        if event.to == "channel" and event.channel_id not in sees:
            return False
        if event.to == "place" and event.channel_id not in (0, *sees):
            return False
        if event.to == "messages" and not can_access(snapshot, session.user_id, event.channel_id):
            return False
        if not session.intents & event.intent:
            return event.name == "GUILD_MEMBER_UPDATE" and about == session.user_id
        if isinstance(event, AuditLogEntryCreate):
            return self.may_audit(snapshot, session.user_id, event.entry)
        if event.name.startswith("INTEGRATION_"):
            member = snapshot.members[session.user_id]
            return bool(resolve_permissions(snapshot, member, None, 0) & P.MANAGE_GUILD)
        if event.name == "PRESENCE_UPDATE" and not session.is_user:
            return about != session.user_id
        return True


def _notices(session: Session, events: Iterable[Event]) -> ExpectedEvents:
    """Return those of a guild's events that tell a session's user of a moderation notice."""
    for event in events:
        is_own = event.name == "USER_CASES_UPDATE" and event.user_id == session.user_id
        if is_own and session.intents & event.intent:
            yield event.name, {}


def _removal(session: Session, commit: Commit) -> dict[str, object]:
    """Return what a session is told of the reason why a guild disappeared."""
    mine = [event for event in commit.events if session.is_user]
    if any(isinstance(e, GuildBanAdd) and e.ban.user_id == session.user_id for e in mine):
        return {"removal": "banned"}
    gone = [e for e in mine if isinstance(e, GuildMemberRemove) and e.user_id == session.user_id]
    if any(item.by_sso for item in gone):
        return {"removal": "kicked", "by_sso": True}
    return {"removal": "kicked"} if any(item.kicked for item in gone) else {}
