"""One empty dict for all guilds. Most of a quiet guild's tables are empty, at 64 bytes each.

To fill a table lazily, assign `table or {}` to it before each write.
"""

from typing import Any, NoReturn


class _EmptyDict(dict[Any, Any]):
    """Refuses rows, which would appear in every guild. msgspec can't encode a mapping proxy."""

    def _refuse(self: object, *args: object, **kwargs: object) -> NoReturn:
        raise TypeError("This table is shared. Replace it instead of changing it.")

    __setitem__ = __ior__ = setdefault = update = _refuse


EMPTY: dict[Any, Any] = _EmptyDict()
