"""The section that says how bots get and answer interactions."""

from typing import Annotated

from msgspec import Meta, Struct

from hearth.config.values import Boolean

ResponseSeconds = Annotated[int, Meta(ge=1, le=120, description="a number from 1 to 120")]


class InteractionsConfig(Struct, frozen=True, kw_only=True):
    """[Interactions](interactions.md): commands, buttons and forms that bots answer."""

    by_http: Boolean = False
    """Whether applications can get their interactions at an address of their own, instead of the
    gateway. Everybody who owns an application can then make Hearth send requests. Addresses in your
    own network must be in `allowed_hosts` of `[outside]`."""

    answer_seconds: ResponseSeconds = 3
    """The time that a bot has for its first answer. Raise it if your bots run on slow machines."""
