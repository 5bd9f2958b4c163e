"""A sample guild, and a client's copy of a member list."""

from typing import Any

from hearth.core.guilds.channels import Channel, ChannelType, Overwrite
from hearth.core.guilds.members import Member
from hearth.core.guilds.models import Guild, Snapshot
from hearth.core.guilds.roles import Role
from hearth.core.permissions import P

GUILD = 100
MODS, BOTS = 101, 102
OPEN, SECRET = 201, 202
ANN, BOB, CAT, DAN = 1, 2, 3, 4


def guild() -> Snapshot:
    """Return a guild: ann owns it, cat is a moderator, and bob and dan are members. Only ann and
    cat see the secret channel.
    """
    view = int(P.VIEW_CHANNEL)
    hidden = (Overwrite(GUILD, 0, 0, view), Overwrite(MODS, 0, view, 0))
    roles = [
        Role(id=GUILD, guild_id=GUILD, name="@everyone", permissions=view),
        Role(id=MODS, guild_id=GUILD, name="mods", permissions=0),
        Role(id=BOTS, guild_id=GUILD, name="bots", permissions=0),
    ]
    channels = [
        Channel(id=OPEN, guild_id=GUILD, type=ChannelType.GUILD_TEXT, name="open"),
        Channel(id=SECRET, guild_id=GUILD, type=0, name="secret", overwrites=hidden),
    ]
    members = [
        Member(guild_id=GUILD, user_id=ANN, joined_at_ms=1),
        Member(guild_id=GUILD, user_id=BOB, joined_at_ms=1),
        Member(guild_id=GUILD, user_id=CAT, joined_at_ms=1, roles=(MODS,)),
        Member(guild_id=GUILD, user_id=DAN, joined_at_ms=1),
    ]
    return Snapshot(
        guild=Guild(id=GUILD, name="Den", owner_id=ANN),
        channels={channel.id: channel for channel in channels},
        roles={role.id: role for role in roles},
        members={member.user_id: member for member in members},
        users={},
        presences={},
    )


HOLE = ("hole",)


class ClientList:
    """One list as a client stores it: an array that each operation changes."""

    def __init__(self) -> None:
        self.rows: list[Any] = []
        self.groups: list[Any] = []
        self.counts = 0, 0

    def take(self, d: dict[str, Any]) -> None:
        """Apply an event."""
        for op in d["ops"]:
            match op["op"]:
                case "SYNC":
                    start, end = op["range"]
                    assert len(op["items"]) <= end - start + 1
                    for at, item in enumerate(op["items"], start):
                        while len(self.rows) <= at:
                            self.rows.append(HOLE)
                        self.rows[at] = row(item)
                case "INVALIDATE":
                    start, end = op["range"]
                    for at in range(start, min(end + 1, len(self.rows))):
                        self.rows[at] = HOLE
                case "INSERT":
                    self.rows.insert(op["index"], row(op["item"]))
                case "DELETE":
                    del self.rows[op["index"]]
                case "UPDATE":
                    assert self.rows[op["index"]] != HOLE
                    self.rows[op["index"]] = row(op["item"])
                case _:
                    raise AssertionError(op)
        self.groups = d["groups"]
        self.counts = d["online_count"], d["member_count"]

    def window(self, start: int, end: int) -> list[Any]:
        """Return the visible rows of a range, up to the end of the list according to its groups."""
        length = sum(group["count"] + 1 for group in self.groups)
        return self.rows[start : min(end + 1, length)]


def row(item: dict[str, Any]) -> Any:
    """Return an item in the form of `MemoryGuild.expected`."""
    if "group" in item:
        return item["group"]["id"]
    member = item["member"]
    user, presence = member["user"], member["presence"]
    assert presence["user"] == {"id": user["id"]}
    return user["id"], user["global_name"], member["nick"], member["roles"], presence["status"]
