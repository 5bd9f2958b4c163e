"""The `MetadataStore` queries for notification settings, decisions and devices."""

from collections.abc import Iterable, Mapping, Sequence
from typing import Protocol

from hearth.core.notifications.models import Decision, RecipientSettings
from hearth.core.notifications.push.models import DeviceUse, StoredDevice


class NotificationStore(Protocol):
    """Preferences and decisions, for many users at once."""

    async def get_device_user_ids(self) -> set[int]:
        """Return the IDs of all users who have registered a device."""
        ...

    async def get_recipient_settings(self, user_ids: Iterable[int]) -> dict[int, RecipientSettings]:
        """Return settings by user ID. Users with default settings are omitted."""
        ...

    async def get_read_positions(
        self, user_ids: Iterable[int], channel_id: int, message_id: int
    ) -> dict[int, int]:
        """Return the read positions of the users who have read at least up to `message_id`."""
        ...

    async def list_decisions(self, user_id: int) -> list[Decision]:
        """Return a user's last decisions as they were last saved, oldest first."""
        ...

    async def scan_decisions(self, after: int, limit: int) -> list[tuple[int, list[Decision]]]:
        """Return the decisions of up to `limit` users with IDs above `after`, by user ID."""
        ...

    async def add_decisions(self, fresh: Mapping[int, Sequence[Decision]]) -> None:
        """Add decisions by user ID, and drop old ones. Raises `StorageFullError`."""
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
