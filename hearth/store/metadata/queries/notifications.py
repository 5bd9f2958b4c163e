"""Batched SQL queries for notification settings and decisions."""

from collections.abc import Collection, Iterable, Mapping, Sequence
from contextlib import suppress

import msgspec

from hearth.core.cluster.partitions import PARTITIONS, PartitionFilter, partition_of
from hearth.core.notifications.models import (
    PREFERENCES_SETTING_KIND,
    Decision,
    RecipientSettings,
    StoredDecisions,
    merge_decisions,
    parse_preferences,
)
from hearth.core.users.settings import JSON_SETTINGS, NotificationSettings
from hearth.store.metadata.base import BaseQueries
from hearth.store.metadata.queries.relationships import BLOCKED, NOTIFICATION_SETTINGS, SETTINGS
from hearth.store.metadata.tables import Table
from hearth.store.sql.database import SqlConnection

DECISIONS = Table(
    StoredDecisions, "notification_decisions", ["user_id"], parents=[("users", "user_id")]
)


class _WaitingUser(msgspec.Struct):
    """Indexes `DECISIONS`, so that a takeover reads only what waits in its partitions."""

    user_id: int
    partition_id: int


_WAITING_USERS = Table(
    _WaitingUser, "waiting_users", ["user_id", "partition_id"], parents=[("users", "user_id")]
)

_ANY_PARTITION = -1
"""Marks the decisions that were waiting before the index existed."""


class _ClientSettings(msgspec.Struct):
    """The part of a user's settings that notifications depend on."""

    status: str = "online"
    locale: str = "en-US"


_decode_decisions = msgspec.msgpack.Decoder(list[Decision]).decode
_encode_decisions = msgspec.msgpack.Encoder().encode
_decode_client_settings = msgspec.json.Decoder(_ClientSettings).decode
_DEFAULTS = _ClientSettings()


class NotificationQueries(BaseQueries):
    """Queries for notification settings and decisions."""

    async def has_reachable_users(self) -> bool:
        """Return whether anyone has a device or a verified email address."""
        return bool(
            await self._value(
                "SELECT 1 WHERE EXISTS (SELECT 1 FROM devices)"
                " OR EXISTS (SELECT 1 FROM mail_addresses WHERE verified_at_ms IS NOT NULL)"
            )
        )

    async def get_reachable_users(self, user_ids: Collection[int]) -> tuple[set[int], set[int]]:
        """Return those of these users with a device, and those with a verified email address."""

        def read(connection: SqlConnection) -> tuple[set[int], set[int]]:
            condition, parameter = connection.in_condition("user_id", user_ids)

            def select(source: str) -> set[int]:
                return {row[0] for row in connection.bulk(["user_id"], source, (parameter,))}

            return (
                select(f"FROM devices WHERE {condition}"),
                select(f"FROM mail_addresses WHERE {condition} AND verified_at_ms IS NOT NULL"),
            )

        return await self._database.read(read)

    async def get_decided_ids(self, user_ids: Collection[int]) -> dict[int, set[int]]:
        """Return the messages that have a saved decision, by user ID."""

        def read(connection: SqlConnection) -> dict[int, set[int]]:
            condition, parameter = connection.in_condition("user_id", user_ids)
            return {
                row.user_id: {decision.message_id for decision in _decode_decisions(row.data)}
                for row in DECISIONS.few(connection, f"WHERE {condition}", (parameter,))
            }

        return await self._database.read(read)

    async def get_recipient_settings(self, user_ids: Iterable[int]) -> dict[int, RecipientSettings]:
        """Return settings by user ID. Users with default settings are omitted."""
        id_list = list(user_ids)
        return await self._database.read(lambda c: _load_recipient_settings(c, id_list))

    async def get_keywords(self, user_ids: Collection[int] | None) -> dict[int, tuple[str, ...]]:
        """Return the notification keywords of those users who have any. None means all users."""

        def read(connection: SqlConnection) -> dict[int, tuple[str, ...]]:
            clause = f"WHERE kind = {PREFERENCES_SETTING_KIND}"
            if user_ids is None:
                rows = SETTINGS.few(connection, clause, ())
            else:
                condition, parameter = connection.in_condition("user_id", user_ids)
                rows = SETTINGS.few(connection, f"{clause} AND {condition}", (parameter,))
            keywords: dict[int, tuple[str, ...]] = {}
            for row in rows:
                # One damaged row must not stop everyone's mention counts.
                with suppress(msgspec.DecodeError):
                    if words := parse_preferences(row.data).keywords:
                        keywords[row.user_id] = words
            return keywords

        return await self._database.read(read)

    async def get_read_positions(
        self, user_ids: Iterable[int], channel_id: int, message_id: int
    ) -> dict[int, int]:
        """Return the read positions of the users who have read at least up to `message_id`."""
        id_list = list(user_ids)

        def read(connection: SqlConnection) -> dict[int, int]:
            condition, parameter = connection.in_condition("user_id", id_list)
            source = (
                f"FROM read_states WHERE {condition} AND channel_id = ? AND last_message_id >= ?"
            )
            columns = ["user_id", "last_message_id"]
            rows = connection.bulk(columns, source, (parameter, channel_id, message_id))
            return {row[0]: row[1] for row in rows}

        return await self._database.read(read)

    async def list_decisions(self, user_id: int) -> list[Decision]:
        """Return a user's last decisions as they were last saved, oldest first."""
        row = await self._one(DECISIONS, "user_id = ?", user_id)
        return [] if row is None else _decode_decisions(row.data)

    async def list_waiting_users(self, partitions: PartitionFilter) -> list[int]:
        """Return the users who may have pending notifications from these partitions."""

        def read(connection: SqlConnection) -> list[int]:
            numbers = range(PARTITIONS) if partitions is None else partitions
            led, parameter = connection.in_condition("partition_id", [_ANY_PARTITION, *numbers])
            rows = connection.bulk(["user_id"], f"FROM waiting_users WHERE {led}", (parameter,))
            return sorted({row[0] for row in rows})

        return await self._database.read(read)

    async def get_waiting_decisions(self, user_ids: Collection[int]) -> dict[int, list[Decision]]:
        """Return all pending notifications of these users, by user ID."""

        def read(connection: SqlConnection) -> dict[int, list[Decision]]:
            condition, parameter = connection.in_condition("user_id", user_ids)
            return {
                row.user_id: [d for d in _decode_decisions(row.data) if d.result == "waiting"]
                for row in DECISIONS.few(connection, f"WHERE {condition}", (parameter,))
            }

        return await self._database.read(read)

    async def add_decisions(
        self, fresh: Mapping[int, Sequence[Decision]], *, lock: bool = False
    ) -> None:
        """Add decisions by user ID, and drop old ones. Raises `StorageError`.

        Pass `lock` if other processes may add decisions for the same users.
        """

        def write(connection: SqlConnection) -> None:
            condition, parameter = connection.in_condition("user_id", fresh)
            if lock:
                users, _ = connection.in_condition("id", ())
                connection.execute(
                    "INSERT INTO notification_decisions (user_id, data)"  # noqa: S608
                    f" SELECT id, {connection.placeholders[bytes]} FROM users WHERE {users}"
                    " ORDER BY id ON CONFLICT (user_id)"
                    " DO UPDATE SET data = notification_decisions.data",
                    (_encode_decisions([]), parameter),
                )
            rows = DECISIONS.few(connection, f"WHERE {condition}", (parameter,))
            old = {row.user_id: _decode_decisions(row.data) for row in rows}
            merged = {id: merge_decisions(old.get(id, ()), new) for id, new in fresh.items()}
            saved = [
                StoredDecisions(user_id=user_id, data=_encode_decisions(decisions))
                for user_id, decisions in merged.items()
            ]
            DECISIONS.save(connection, saved)
            _index_waiting(connection, old, merged)

        await self._database.write(write)


def _index_waiting(
    connection: SqlConnection, old: Mapping[int, list[Decision]], new: Mapping[int, list[Decision]]
) -> None:
    changed = {
        user_id: partitions
        for user_id, decisions in new.items()
        if (partitions := _waiting_in(decisions)) != _waiting_in(old.get(user_id, ()))
    }
    if changed:
        condition, parameter = connection.in_condition("user_id", changed)
        connection.execute(f"DELETE FROM waiting_users WHERE {condition}", (parameter,))  # noqa: S608
        rows = [_WaitingUser(id, n) for id, partitions in changed.items() for n in partitions]
        _WAITING_USERS.save(connection, rows)


def _waiting_in(decisions: Iterable[Decision]) -> set[int]:
    return {partition_of(d.guild_id or d.channel_id) for d in decisions if d.result == "waiting"}


def _load_recipient_settings(
    connection: SqlConnection, user_ids: list[int]
) -> dict[int, RecipientSettings]:
    """Return settings for the users who changed a default or blocked someone."""
    condition, parameter = connection.in_condition("user_id", user_ids)
    settings: dict[int, dict[int, NotificationSettings]] = {}
    for settings_row in NOTIFICATION_SETTINGS.many(connection, f"WHERE {condition}", (parameter,)):
        settings.setdefault(settings_row.user_id, {})[settings_row.guild_id] = settings_row
    blocked: dict[int, set[int]] = {}
    source = f"FROM relationships WHERE {condition} AND type = ?"
    for user_id, other in connection.bulk(["user_id", "other_id"], source, (parameter, BLOCKED)):
        blocked.setdefault(user_id, set()).add(other)
    preferences: dict[int, bytes] = {}
    shared: dict[int, _ClientSettings] = {}
    clause = f"WHERE {condition} AND kind IN (?, ?)"
    for settings_row in SETTINGS.few(
        connection, clause, (parameter, JSON_SETTINGS, PREFERENCES_SETTING_KIND)
    ):
        if settings_row.kind == PREFERENCES_SETTING_KIND:
            preferences[settings_row.user_id] = settings_row.data
        else:
            client_settings = _decode_client_settings(settings_row.data)
            # Most users can share the default settings.
            if client_settings.status == "dnd" or not client_settings.locale.startswith("en"):
                shared[settings_row.user_id] = client_settings
    return {
        user_id: RecipientSettings(
            settings=settings.get(user_id, {}),
            blocked=frozenset(blocked.get(user_id, ())),
            preferences=parse_preferences(preferences.get(user_id)),
            do_not_disturb=shared.get(user_id, _DEFAULTS).status == "dnd",
            locale=shared.get(user_id, _DEFAULTS).locale,
        )
        for user_id in settings.keys() | blocked.keys() | preferences.keys() | shared.keys()
    }
