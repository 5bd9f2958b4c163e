"""Remembers the addresses at which a data directory last reached its storage servers.

A start waits for a server that is away, or goes on without it. A changed address that does not
answer is more likely mistyped, so it stops the start.
"""

import logging
import re
from collections.abc import Generator
from contextlib import contextmanager
from pathlib import Path
from typing import Protocol

import msgspec

from hearth.core.ports.failures import Unreachable, Unusable
from hearth.store.moving_state import Storage, places_of, write

logger = logging.getLogger(__name__)

FILE = "addresses.json"
"""File with the last working address of each setting, without names and passwords."""


class Settings(Storage, Protocol):
    """The settings that have addresses: the section [storage]."""

    @property
    def s3_region(self) -> str: ...


class Addresses:
    """The addresses in the settings `metadata`, `messages` and `s3_endpoint`."""

    def __init__(self, data: Path, storage: Settings) -> None:
        self._path = data / FILE
        places = places_of(storage)
        endpoint = re.sub(r"//[^/,]*@", "//", storage.s3_endpoint or storage.s3_region)
        self._now = {
            "metadata": storage.metadata and places.metadata,
            "messages": storage.messages and places.messages,
            "s3_endpoint": None if storage.files == "disk" else endpoint,
        }

    def has_changed(self, setting: str) -> bool:
        """Return whether another address worked last. Earlier versions have noted none."""
        return self._known().get(setting) not in (None, self._now.get(setting))

    def keep(self, setting: str) -> None:
        """Note that the address of a setting works. This blocks: call it in a thread."""
        known, address = self._known(), self._now[setting]
        if address is None or known.get(setting) == address:
            return
        try:
            write(self._path, msgspec.json.encode(known | {setting: address}))
        except OSError as error:  # A server also starts on a full disk.
            logger.warning("address not noted setting=%s reason=%s", setting, error)

    def require_same(self, error: Unreachable) -> None:
        """Raise `Unusable` if the address that does not answer has changed."""
        if self.has_changed(error.setting):
            raise Unusable(
                f"{error.setting} in section [storage] has changed since it last worked, and the"
                f" new address does not answer. {error}"
            ) from error

    @contextmanager
    def checked(self) -> Generator[None]:
        """Turn `Unreachable` into `Unusable` during the block, if its address has changed."""
        try:
            yield
        except Unreachable as error:
            self.require_same(error)
            raise

    def _known(self) -> dict[str, str]:
        try:
            return msgspec.json.decode(self._path.read_bytes(), type=dict[str, str])
        except (OSError, msgspec.DecodeError):
            return {}
