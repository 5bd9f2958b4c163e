"""One empty dict for all guilds. Most of a small guild's tables are empty, at 64 bytes each."""

from typing import Any, NoReturn


class _EmptyDict(dict[Any, Any]):
    """Refuses rows, which would appear in every guild. msgspec can't encode a mapping proxy."""

    def _refuse(self: object, *args: object, **kwargs: object) -> NoReturn:
        raise TypeError("This table is shared. Replace it instead of changing it.")

    __setitem__ = __ior__ = setdefault = update = _refuse


EMPTY: dict[Any, Any] = _EmptyDict()
