"""Reads for decisions about notifications: a part of the `MetadataStore` port."""

from collections.abc import Iterable, Mapping, Sequence
from typing import Protocol

from hearth.core.notifications.models import Decision, RecipientSettings
from hearth.core.notifications.push.models import DeviceUse, StoredDevice


class NotificationStore(Protocol):
    """Preferences and decisions, for many people at once."""

    async def get_device_user_ids(self) -> set[int]:
        """Return the IDs of all people who have registered a device."""
        ...

    async def get_recipient_settings(self, user_ids: Iterable[int]) -> dict[int, RecipientSettings]:
        """Return the wishes of people by user ID. People who changed nothing are left out."""
        ...

    async def get_read_positions(
        self, user_ids: Iterable[int], channel_id: int, message_id: int
    ) -> dict[int, int]:
        """Return who of these has read a channel up to a message or further, and how far."""
        ...

    async def list_decisions(self, user_id: int) -> list[Decision]:
        """Return a person's last decisions as they were last saved, oldest first."""
        ...

    async def scan_decisions(self, after: int, limit: int) -> list[tuple[int, list[Decision]]]:
        """Return the decisions of up to `limit` people with IDs above `after`, by user ID."""
        ...

    async def add_decisions(self, fresh: Mapping[int, Sequence[Decision]]) -> None:
        """Add decisions by user ID, and drop old ones. Raises `StorageFullError`."""
        ...


class DeviceStore(Protocol):
    """The devices that people registered."""

    async def list_devices(self, user_id: int) -> list[StoredDevice]:
        """Return a person's devices, the oldest first."""
        ...

    async def list_devices_by_address(self, mark: bytes) -> list[StoredDevice]:
        """Return the devices of all people with this address."""
        ...

    async def get_device_uses(self, user_id: int) -> dict[int, DeviceUse]:
        """Return the last results of sending to a person's devices, by the ID of the device."""
        ...
