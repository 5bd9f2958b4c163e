"""Records where a data directory last reached its storage servers.

Startup waits for an unavailable server, or continues without it. But if the address has changed and
does not respond, it is probably a typo, so startup fails.
"""

import logging
import re
from collections.abc import Generator
from contextlib import contextmanager
from pathlib import Path
from typing import Protocol

import msgspec

from hearth.core.ports.errors import StorageOpenError, StorageUnreachableError
from hearth.store.transfer.state import BackendSettings, get_storage_layout
from hearth.util.atomic_write import write_atomically

logger = logging.getLogger(__name__)

ADDRESSES_FILE = "addresses.json"
"""Holds each setting's last working address, without credentials."""


class AddressSettings(BackendSettings, Protocol):
    """The address settings in [storage]."""

    @property
    def s3_region(self) -> str: ...


class KnownAddresses:
    """The addresses in the settings `metadata`, `messages` and `s3_endpoint`."""

    def __init__(self, data: Path, storage: AddressSettings) -> None:
        self._path = data / ADDRESSES_FILE
        backends = get_storage_layout(storage)
        endpoint = re.sub(r"//[^/,]*@", "//", storage.s3_endpoint or storage.s3_region)
        self._current = {
            "metadata": storage.metadata and backends.metadata,
            "messages": storage.messages and backends.messages,
            "s3_endpoint": None if storage.files == "disk" else endpoint,
        }

    def has_changed(self, setting: str) -> bool:
        """Return whether the address differs from the last working one, if one was recorded."""
        return self._load().get(setting) not in (None, self._current.get(setting))

    def record(self, setting: str) -> None:
        """Record that a setting's address works. Blocking: call it in a thread."""
        known, address = self._load(), self._current[setting]
        if address is None or known.get(setting) == address:
            return
        try:
            write_atomically(self._path, msgspec.json.encode(known | {setting: address}))
        except OSError as error:  # A full disk must not prevent startup.
            logger.warning("address not recorded setting=%s reason=%s", setting, error)

    def require_unchanged(self, error: StorageUnreachableError) -> None:
        """Raise `StorageOpenError` if the unreachable address has changed."""
        if self.has_changed(error.setting):
            raise StorageOpenError(
                f"storage.{error.setting} has changed since it last worked, and the new address is"
                f" not responding. {error}"
            ) from error

    @contextmanager
    def fail_if_changed(self) -> Generator[None]:
        """Turn `StorageUnreachableError` into `StorageOpenError` if the address has changed."""
        try:
            yield
        except StorageUnreachableError as error:
            self.require_unchanged(error)
            raise

    def _load(self) -> dict[str, str]:
        try:
            return msgspec.json.decode(self._path.read_bytes(), type=dict[str, str])
        except (OSError, ValueError):
            return {}
