"""Decides about one message and person as of now: access, settings, presence and read markers."""

from collections.abc import Hashable, Iterable

from hearth.actions.messages.reading import readable
from hearth.actions.notifications.readers import Readers
from hearth.core.ids import created_ms
from hearth.core.models.guilds import Snapshot
from hearth.core.models.messages import Message, MessageFlag, MessageType
from hearth.core.notifying import Post, Verdict, decide, keyword_text
from hearth.core.thread_access import may_read
from hearth.core.visibility import Views, cohort_key, message_access, sight
from hearth.world.home import Home
from hearth.world.world import World

EXISTS_S = 0.25
"""Time for which the answer is kept whether a message exists."""


def follows(snapshot: Snapshot, user_id: int, post: Post) -> bool:
    """Return False for a thread that a person has not joined, and True for everything else."""
    if post.channel_id in snapshot.channels or post.opens_thread:
        return True
    return snapshot.has_joined(user_id, post.channel_id)


class Judge:
    """Gives `core.notifying.decide` what it needs to know."""

    def __init__(self, world: World, readers: Readers) -> None:
        self._world = world
        self.readers = readers
        self._views: Views | None = None
        self._access: dict[Hashable, int] = {}
        """Access to channels by cohort, for the guild with these views."""
        self._exists: dict[int, bool] = {}
        self._exists_at = 0.0

    def access(self, home: Home, user_id: int) -> int:
        """Return the channels of a guild whose messages a member has access to, as bits."""
        snapshot, views = home.snapshot, home.views
        if snapshot is None or snapshot.guild is None or views is None:
            return 0
        member = snapshot.members.get(user_id)
        if member is None:
            return 0
        if self._views is not views:
            self._views, self._access = views, {}
        key = cohort_key(views, snapshot.guild, member)
        access = self._access.get(key)
        if access is None:
            seen = sight(views, member.roles, user_id)
            access = message_access(views, member.roles, user_id, seen)
            self._access[key] = access
        return access

    def may_read(self, home: Home, user_id: int, channel_id: int) -> bool:
        """Return whether a person has access to the messages of a channel of this home."""
        if home.snapshot is None or user_id not in home.snapshot.members:
            return False
        if home.snapshot.guild is None:
            return channel_id in home.snapshot.channels
        if channel_id not in home.snapshot.channels:
            return may_read(home.snapshot, user_id, channel_id)
        views = home.views
        return views is not None and bool(self.access(home, user_id) & views.bit(channel_id))

    def post(self, snapshot: Snapshot, message: Message) -> Post | None:
        """Return a message as decisions need it, or None if its channel is gone."""
        channel = snapshot.channel(message.channel_id)
        if channel is None:
            return None
        places = [channel.id]
        while channel is not None and channel.parent_id and len(places) < 3:
            places.append(channel.parent_id)
            channel = snapshot.channels.get(channel.parent_id)
        guild = snapshot.guild
        return Post(
            id=message.id,
            channel_id=message.channel_id,
            guild_id=0 if guild is None else guild.id,
            author_id=message.author_id,
            # IDs can be ahead of a clock that was set back.
            at_ms=min(created_ms(message.id), self._world.wall_ms()),
            places=tuple(places),
            default_level=0 if guild is None else guild.default_message_notifications,
            users=frozenset(message.mentions),
            roles=frozenset(message.mention_roles),
            everyone=message.mention_everyone,
            replied_to=self._replied_to(message),
            text=keyword_text(message),
            silent=bool(message.flags & MessageFlag.SUPPRESS_NOTIFICATIONS),
        )

    def _replied_to(self, message: Message) -> int:
        reference = message.reference
        if message.type != MessageType.REPLY or reference is None or not message.mentions:
            return 0
        other = readable(self._world.log.get(reference.channel_id, reference.message_id))
        return 0 if other is None else other.author_id

    def verdict(self, home: Home, user_id: int, post: Post, read_id: int) -> Verdict:
        """Decide about a message again. `read_id` is the last message that the person has read."""
        snapshot = home.snapshot
        member = None if snapshot is None else snapshot.members.get(user_id)
        has_access = self.may_read(home, user_id, post.channel_id)
        if has_access and not post.call and not self.exists(post):
            return Verdict("never", "deleted")
        reader = self.readers.reader(
            user_id,
            post.guild_id,
            () if member is None else member.roles,
            may_read=has_access,
            read_id=read_id,
        )
        reader.follows = snapshot is None or follows(snapshot, user_id, post)
        return decide(post, reader, self._world.wall_ms())

    def exists(self, post: Post) -> bool:
        """Return whether a message still exists. The answer can be a quarter of a second old."""
        now = self._world.clock.now()
        if now - self._exists_at > EXISTS_S:
            self._exists, self._exists_at = {}, now
        found = self._exists.get(post.id)
        if found is None:
            found = self._world.log.get(post.channel_id, post.id) is not None
            self._exists[post.id] = found
        return found

    def lose(self, post: Post) -> None:
        """Note that a message was deleted."""
        self._exists[post.id] = False

    async def read_in(
        self, people: Iterable[int], channel_id: int, message_id: int
    ) -> dict[int, int]:
        """Return who of these has read a channel up to a message or further, and how far."""
        late = self._world.read_marks.unwritten(channel_id)
        read = await self._world.directory.readers(people, channel_id, message_id)
        for user_id, last in late.items():
            read[user_id] = max(last, read.get(user_id, 0))
        return read
