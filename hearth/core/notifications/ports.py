"""The `MetadataStore` queries for notification settings, decisions and devices."""

from collections.abc import Collection, Iterable, Mapping, Sequence
from typing import Protocol

from hearth.core.cluster.partitions import PartitionFilter
from hearth.core.notifications.models import Decision, RecipientSettings
from hearth.core.notifications.push.models import DeviceUse, StoredDevice


class NotificationStore(Protocol):
    """Preferences and decisions, for many users at once."""

    async def has_reachable_users(self) -> bool:
        """Return whether anyone has a device or a verified email address."""
        ...

    async def get_reachable_users(self, user_ids: Collection[int]) -> tuple[set[int], set[int]]:
        """Return those of these users with a device, and those with a verified email address."""
        ...

    async def get_decided_ids(self, user_ids: Collection[int]) -> dict[int, set[int]]:
        """Return the messages that have a saved decision, by user ID."""
        ...

    async def get_recipient_settings(self, user_ids: Iterable[int]) -> dict[int, RecipientSettings]:
        """Return settings by user ID. Users with default settings are omitted."""
        ...

    async def get_keywords(self, user_ids: Collection[int] | None) -> dict[int, tuple[str, ...]]:
        """Return the notification keywords of those users who have any. None means all users."""
        ...

    async def get_read_positions(
        self, user_ids: Iterable[int], channel_id: int, message_id: int
    ) -> dict[int, int]:
        """Return the read positions of the users who have read at least up to `message_id`."""
        ...

    async def list_decisions(self, user_id: int) -> list[Decision]:
        """Return a user's last decisions as they were last saved, oldest first."""
        ...

    async def list_waiting_users(self, partitions: PartitionFilter) -> list[int]:
        """Return the users who may have pending notifications from these partitions."""
        ...

    async def get_waiting_decisions(self, user_ids: Collection[int]) -> dict[int, list[Decision]]:
        """Return all pending notifications of these users, by user ID."""
        ...

    async def add_decisions(
        self, fresh: Mapping[int, Sequence[Decision]], *, lock: bool = False
    ) -> None:
        """Add decisions by user ID, and drop old ones. Raises `StorageFullError`.

        Pass `lock` if other processes may add decisions for the same users.
        """
        ...


class DeviceStore(Protocol):
    """The devices that users registered."""

    async def list_devices(self, user_id: int) -> list[StoredDevice]:
        """Return a user's devices, oldest first."""
        ...

    async def list_devices_by_address(self, mark: bytes) -> list[StoredDevice]:
        """Return the devices of all users with this address."""
        ...

    async def get_device_uses(self, user_id: int) -> dict[int, DeviceUse]:
        """Return the latest delivery results for a user's devices, by device ID."""
        ...
