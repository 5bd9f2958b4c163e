"""The size of the lived-in server, and the IDs and tokens by which tests find their way in it."""

from msgspec import Struct, structs

FULL, SMALL = 1.0, 0.01
"""The size factors of benchmarks and of tests."""

SEED = 7
"""Gives the same data on every run."""

MANIFEST_FILE = "lived-in.json"
"""The file in the data directory that has the `LivedIn`."""

ACCOUNTS = {
    "owner": "owns the big community and operates the server",
    "mod": "moderates it",
    "member": "is an ordinary member, with the common role",
    "regular": "wrote a tenth of its messages, and follows a quarter of its threads",
    "busy": "is in all communities, and has all the friends and DMs",
    "spammer": "joined yesterday, and posted in three channels and in the forum",
}
"""The users who have a password. The administrator bot is called "bot"."""


class Shape(Struct, frozen=True, kw_only=True):
    """How much the server has of everything. The defaults are the full size."""

    members: int = 100_000
    channels: int = 490
    roles: int = 200
    archived_threads: int = 20_100
    active_threads: int = 900
    bans: int = 10_000
    audit_entries: int = 200_000
    invites: int = 990
    messages: int = 150_000
    """Those in the big community's channels. Threads, DMs and other communities add half."""
    read_states: int = 300_000
    reactions: int = 5_000
    """Those on the most popular message."""
    votes: int = 10_000
    other_guilds: int = 98
    friends: int = 990

    def scale(self, factor: float) -> "Shape":
        """Multiply all counts, but keep enough for each kind of thing to exist."""
        minimums = {"members": 30, "channels": 12, "roles": 3, "messages": 100, "other_guilds": 1}
        counts = {
            name: max(round(count * factor), minimums.get(name, 4))
            for name, count in structs.asdict(self).items()
        }
        return Shape(**counts)


class LivedIn(Struct, kw_only=True):
    """What the server contains. Lists start with the oldest."""

    shape: Shape
    users: dict[str, int] = {}
    """The IDs of the `ACCOUNTS` and the bot."""
    tokens: dict[int, str] = {}
    """The tokens of `users` and of the first hundred in `crowd`. The bot's has no prefix."""
    crowd: list[int] = []
    """The big community's other members."""
    banned: list[int] = []
    guild: int = 0
    roles: list[int] = []
    """The roles without permissions. Two thirds of the members have the first, the common role."""
    staff_role: int = 0
    categories: list[int] = []
    """Every second one is private, and the common role sees the first of those."""
    channels: list[int] = []
    """The text channels. The first is public, with half of the messages and 1/4 of the threads."""
    forum: int = 0
    tags: list[int] = []
    voice: int = 0
    archived_threads: list[int] = []
    active_threads: list[int] = []
    spam_post: int = 0
    invites: list[str] = []
    old_message: int = 0
    popular_message: int = 0
    poll: int = 0
    """These three messages are in the first channel."""
    other_guilds: list[int] = []
    dms: list[int] = []
    words: list[str] = []
    """The most frequent words in messages."""
