"""The stricter of a backup's value and a newer one, for the columns and settings of access.

A result never allows more than the newer value. Wherever possible, it allows no more than the
backup's either, so a restore still takes back what an intruder has granted.
"""

from collections.abc import Callable, Mapping
from typing import Any, NamedTuple

from hearth.core.community.discovery import DISCOVERABLE_FEATURE
from hearth.core.community.models import MANUAL_APPROVAL_FEATURE, SCREENING_FEATURE
from hearth.core.guilds.members import BYPASSES_VERIFICATION

Row = dict[str, Any]
"""A table row, with its JSON columns decoded."""

Stricter = Callable[[Any, Any], Any]
"""Takes the backup's value and the newer one."""

_GATE_FEATURES = {
    "INVITES_DISABLED",
    "PRUNE_REQUIRES_ADMIN",
    SCREENING_FEATURE,
    MANUAL_APPROVAL_FEATURE,
}


def _newer(old: Any, new: Any) -> Any:
    return new


def _higher(old: int | None, new: int | None) -> int | None:
    return new if (new or 0) > (old or 0) else old


def _lower_limit(old: int | None, new: int | None) -> int | None:
    """Return the lower of two limits. Zero and None mean that there is none."""
    return new if new and (not old or new < old) else old


def _either(old: int, new: int) -> int:
    return old | new


def _both(old: int, new: int) -> int:
    return old & new


def _union(old: list[Any], new: list[Any]) -> list[Any]:
    return [*old, *(item for item in new if item not in old)]


def _intersection(old: list[Any], new: list[Any]) -> list[Any]:
    return [item for item in old if item in new]


def _last_of(*order: object) -> Stricter:
    """Return the rule for values that are listed from the loosest to the strictest."""

    def rank(value: object) -> int:
        return order.index(value) if value in order else len(order)

    return lambda old, new: max(old, new, key=rank)


def _features(old: list[str], new: list[str]) -> list[str]:
    kept = {name for name in old if name != DISCOVERABLE_FEATURE or name in new}
    kept |= _GATE_FEATURES.intersection(new)
    return old if kept == {*old} else sorted(kept)


def _member_flags(old: int, new: int) -> int:
    return old & (new | ~BYPASSES_VERIFICATION)


def _auto_role(old: Row | None, new: Row | None) -> Row | None:
    if old is None or old["role_id"] == (new or {}).get("role_id"):
        return old
    return old | {"role_id": None}


def _menu_options(old: list[Row], new: list[Row]) -> list[Row]:
    offered = {option["role_id"] for option in new}
    return [option for option in old if option["role_id"] in offered]


def _prompts(old: list[Row], new: list[Row]) -> list[Row]:
    offered = {id for prompt in new for option in prompt["options"] for id in option["role_ids"]}

    def narrow(option: Row) -> Row:
        return option | {"role_ids": [id for id in option["role_ids"] if id in offered]}

    return [prompt | {"options": [*map(narrow, prompt["options"])]} for prompt in old]


def _actions(old: list[Row], new: list[Row]) -> list[Row]:
    by_type = {action["type"]: action for action in (*old, *new)}
    return [*by_type.values()]


def stricter_overwrites(old: list[Row], new: list[Row]) -> list[Row]:
    """Return the overwrites that allow what both sides allow, and deny what either denies."""
    newer = {each["id"]: each for each in new}
    result: list[Row] = []
    for each in old:
        other = newer.pop(each["id"], {"allow": 0, "deny": 0})
        allow = each["allow"] & other["allow"]
        deny = each["deny"] | other["deny"]
        if allow or deny or not each["allow"]:
            result.append(each | {"allow": allow, "deny": deny})
    return result + [each | {"allow": 0} for each in newer.values() if each["deny"]]


COLUMNS: Mapping[str, Mapping[str, Stricter]] = {
    "guilds": {
        "verification_level": _higher,
        "explicit_content_filter": _higher,
        "mfa_level": _higher,
        "features": _features,
        "widget_enabled": _both,
        "widget_channel_id": lambda old, new: old if old == new else None,
        "bots_capped": _either,
        "invites_disabled_until_ms": _higher,
        "dms_disabled_until_ms": _higher,
        "raid_protection": _either,
        "raid_limit": _lower_limit,
        "raid_detected_at_ms": _higher,
        "raid_until_ms": _higher,
        "auto_role": _auto_role,
    },
    "roles": {"permissions": _both, "mentionable": _both},
    "channels": {
        "overwrites": stricter_overwrites,
        "nsfw": _either,
        "rate_limit_per_user": _higher,
        "user_limit": _lower_limit,
        "locked": _either,
        "invitable": _both,
        "link_previews": _both,
        "voice_encryption": _last_of("off", None, "preferred", "required"),
        "creates_rooms": _both,
        "temporary": _newer,
    },
    "members": {
        "communication_disabled_until_ms": _higher,
        "mute": _either,
        "deaf": _either,
        "holds": _either,
        "flags": _member_flags,
        "temporary": _either,
    },
    "welcomes": {"onboarding_enabled": _both, "prompts": _prompts},
    "role_menus": {"options": _menu_options, "single_select": _either},
    "automod_rules": {
        "enabled": _either,
        "keywords": _union,
        "patterns": _union,
        "presets": _union,
        "allow_list": _intersection,
        "mention_limit": min,
        "mention_raids": _either,
        "actions": _actions,
        "exempt_roles": _intersection,
        "exempt_channels": _intersection,
    },
    # These overwrites can replace a command's default, so neither side is always stricter.
    "command_permissions": {"overwrites": _newer},
}


class Setting(NamedTuple):
    """A console setting that decides access. Only changed settings are stored."""

    default: object
    stricter: Stricter


def _allowed_types(old: list[str], new: list[str]) -> list[str]:
    """Return the types that both allow. An empty list allows all."""
    return _intersection(old, new) or new or old


_ON = Setting(default=True, stricter=min)
_OFF = Setting(default=False, stricter=min)

SETTINGS = {
    "registration.mode": Setting("invite", _last_of("open", "invite", "closed")),
    "registration.guests": Setting("auto", _last_of("on", "auto", "off")),
    "communities.creators": Setting("everyone", _last_of("everyone", "operators")),
    "applications.creators": Setting("everyone", _last_of("everyone", "operators", "nobody")),
    "applications.per_person": Setting(10, min),
    "discovery.enabled": _ON,
    "archive.enabled": _OFF,
    "dms.allow_encryption": _ON,
    "previews.enabled": _ON,
    "previews.refused_domains": Setting([], _union),
    "media.allowed_types": Setting([], _allowed_types),
    "media.denied_types": Setting([], _union),
    "gifs.rating": Setting("pg-13", _last_of("r", "pg-13", "pg", "g")),
    "mail.text": _ON,
    "push.content": Setting("encrypted", _last_of("always", "encrypted", "never")),
    "voice.guests_check": _ON,
    "voice.p2p": _OFF,
}
