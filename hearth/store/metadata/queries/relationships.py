"""Relationships, notes and settings in SQL."""

from collections.abc import Collection, Iterable

from hearth.core.users.relationships import Relationship, RelationshipType, UserNote
from hearth.core.users.settings import (
    DismissedMention,
    NotificationSettings,
    PinAck,
    UserSetting,
    UserState,
)
from hearth.store.metadata.base import BaseQueries, is_live_sql
from hearth.store.metadata.queries.read_states import READ_STATES
from hearth.store.metadata.tables import Stored, Table
from hearth.store.sql.database import Deferred, SqlConnection

RELATIONSHIPS = Table(Relationship, "relationships", ["user_id", "other_id"])
NOTES = Table(UserNote, "notes", ["user_id", "other_id"])
SETTINGS = Table(UserSetting, "settings", ["user_id", "kind"])
NOTIFICATION_SETTINGS = Table(
    NotificationSettings, "notification_settings", ["user_id", "guild_id"]
)
PIN_ACKS = Table(
    PinAck,
    "pin_acks",
    ["user_id", "channel_id"],
    parents=[("users", "user_id"), ("channels", "channel_id")],
)
DISMISSED_MENTIONS = Table(DismissedMention, "dismissed_mentions", ["user_id", "message_id"])

FRIEND, BLOCKED = int(RelationshipType.FRIEND), int(RelationshipType.BLOCKED)


def request_presence_watchers(
    connection: SqlConnection, user_ids: list[int]
) -> Deferred[dict[int, list[int]]]:
    """Request the users who see each user's presence outside guilds."""
    if not user_ids:
        return dict
    requested, ids = connection.in_condition("me.user_id", user_ids)
    is_other, _ = connection.in_condition("other_id", user_ids)
    # If blocks were looked up for each DM, PostgreSQL could read all friends each time.
    source = (
        "FROM (SELECT me.user_id AS seen, p.user_id AS id FROM recipients me"  # noqa: S608
        " JOIN channels c ON c.id = me.channel_id AND c.pair IS NOT NULL"
        " JOIN recipients p ON p.channel_id = me.channel_id AND p.user_id <> me.user_id"
        f" WHERE {requested} AND me.open = 1 AND p.open = 1"
        " AND me.greeting_only = 0 AND p.greeting_only = 0"
        # Unlike EXISTS, this can't become a join of all members.
        " AND (SELECT 1 FROM members a JOIN members b ON b.guild_id = a.guild_id"
        " AND b.user_id = p.user_id WHERE a.user_id = me.user_id"
        f" AND {is_live_sql('a.guild_id')} LIMIT 1) IS NOT NULL"
        f" EXCEPT SELECT user_id, other_id FROM relationships me WHERE {requested} AND type = ?"
        f" EXCEPT SELECT other_id, user_id FROM relationships WHERE {is_other} AND type = ?"
        f" UNION SELECT user_id, other_id FROM relationships me WHERE {requested} AND type = ?)"
        " AS others ORDER BY id"
    )
    parameters = (ids, ids, BLOCKED, ids, BLOCKED, ids, FRIEND)
    rows = connection.request_bulk(["seen", "id"], source, parameters)

    def group() -> dict[int, list[int]]:
        watchers: dict[int, list[int]] = {}
        for seen, id in rows():
            watchers.setdefault(seen, []).append(id)
        return watchers

    return group


def _load_presence_watchers(connection: SqlConnection, user_ids: list[int]) -> dict[int, list[int]]:
    return request_presence_watchers(connection, user_ids)()


# This form uses the small index channels_unarchived, and reads no row of an archived thread.
_ACTIVE = "AND EXISTS (SELECT 1 FROM channels WHERE id + 0 = +channel_id AND archived = 0)"


def request_user_states(
    connection: SqlConnection, user_ids: list[int], *, archived: bool = True
) -> Deferred[dict[int, UserState]]:
    """Request everything stored about each user's view of others and of notifications.

    Without `archived`, the read states of archived threads are omitted.
    """

    def request(table: Table[Stored], condition: str = "") -> Deferred[dict[int, list[Stored]]]:
        # Each of these tables begins with the columns of its key.
        return table.request_groups(connection, "user_id", user_ids, f"{condition} ORDER BY 1, 2")

    get_relationships = request(RELATIONSHIPS)
    get_notes = request(NOTES)
    get_settings = request(SETTINGS)
    get_notifications = request(NOTIFICATION_SETTINGS)
    get_pins = request(PIN_ACKS)
    get_dismissed = request(DISMISSED_MENTIONS)
    get_read = request(READ_STATES, "" if archived else _ACTIVE)

    def assemble() -> dict[int, UserState]:
        relationships, notes, settings = get_relationships(), get_notes(), get_settings()
        notifications, pins, dismissed = get_notifications(), get_pins(), get_dismissed()
        read = get_read()
        return {
            i: UserState(
                relationships=relationships[i],
                notes=notes[i],
                settings=settings[i],
                notification_settings=notifications[i],
                read_states=read[i],
                pin_acks=pins[i],
                dismissed_mentions=dismissed[i],
            )
            for i in user_ids
        }

    return assemble


class RelationshipQueries(BaseQueries):
    """Queries for relationships, notes and settings."""

    async def relationships(self, user_id: int) -> list[Relationship]:
        """Return a user's relationships, by the other's ID."""
        return await self._many(RELATIONSHIPS, "WHERE user_id = ? ORDER BY other_id", user_id)

    async def relationship(self, user_id: int, other_id: int) -> Relationship | None:
        """Return a user's relationship to another user."""
        return await self._one(RELATIONSHIPS, "user_id = ? AND other_id = ?", user_id, other_id)

    async def relationships_between(
        self, user_id: int, other_id: int
    ) -> tuple[Relationship | None, Relationship | None]:
        """Return a user's relationship to another user, and the reverse one."""
        clause = "WHERE (user_id = ?1 AND other_id = ?2) OR (user_id = ?2 AND other_id = ?1)"
        rows = {
            row.user_id: row for row in await self._few(RELATIONSHIPS, clause, user_id, other_id)
        }
        return rows.get(user_id), rows.get(other_id)

    async def has_mutual_friend(self, user_id: int, other_id: int) -> bool:
        """Return whether two users have a friend in common."""
        statement = (
            "SELECT 1 FROM relationships a JOIN relationships b"
            " ON b.user_id = ? AND b.other_id = a.other_id AND b.type = ?"
            " WHERE a.user_id = ? AND a.type = ? LIMIT 1"
        )
        return await self._value(statement, other_id, FRIEND, user_id, FRIEND) is not None

    async def presence_watchers(self, user_id: int) -> list[int]:
        """Return the IDs of the users who see this user's presence outside guilds, ascending.

        These are friends, and users whose DM with this user is in the lists of both, unless one
        of them blocks the other, they share no guild, or it has only a greeting.
        """
        return await self._database.read_batched(_load_presence_watchers, user_id) or []

    async def notes(self, user_id: int) -> list[UserNote]:
        """Return a user's notes about others, by the other's ID."""
        return await self._many(NOTES, "WHERE user_id = ? ORDER BY other_id", user_id)

    async def setting(self, user_id: int, kind: int) -> bytes | None:
        """Return one kind of a user's settings."""
        row = await self._one(SETTINGS, "user_id = ? AND kind = ?", user_id, kind)
        return None if row is None else row.data

    async def settings_of_users(self, user_ids: Collection[int], kind: int) -> list[UserSetting]:
        """Return one kind of several users' settings."""

        def read(connection: SqlConnection) -> list[UserSetting]:
            condition, parameter = connection.in_condition("user_id", user_ids)
            return SETTINGS.few(connection, f"WHERE {condition} AND kind = ?", (parameter, kind))

        return await self._database.read(read)

    async def notification_settings(self, user_id: int) -> list[NotificationSettings]:
        """Return a user's notification settings, by guild ID. ID 0 means DMs."""
        clause = "WHERE user_id = ? ORDER BY guild_id"
        return await self._many(NOTIFICATION_SETTINGS, clause, user_id)

    async def settings_with_overrides(
        self, user_id: int, guild_id: int, channel_id: int | None, limit: int
    ) -> list[NotificationSettings]:
        """Return up to `limit` settings rows after the cursor (`user_id`, `guild_id`).

        Only rows with an override for `channel_id` match, or with any override if it is None.
        """
        # `overrides` is JSON text.
        pattern = "%:%" if channel_id is None else f'%"channel_id":{channel_id},%'
        clause = (
            "WHERE (user_id, guild_id) > (?, ?) AND overrides LIKE ?"
            " ORDER BY user_id, guild_id LIMIT ?"
        )
        return await self._many(NOTIFICATION_SETTINGS, clause, user_id, guild_id, pattern, limit)

    async def existing_channels(self, channel_ids: Iterable[int]) -> set[int]:
        """Return the channels that exist."""
        requested = list(channel_ids)

        def read(connection: SqlConnection) -> set[int]:
            condition, parameter = connection.in_condition("id", requested)
            rows = connection.bulk(["id"], f"FROM channels WHERE {condition}", (parameter,))
            return {row[0] for row in rows}

        return await self._database.read(read)

    async def user_state(self, user_id: int) -> UserState:
        """Return a user's relationships, notes, settings and read states, each ordered by key."""
        return await self._database.read(
            lambda c: request_user_states(c, [user_id])()[user_id], consistent=True
        )
