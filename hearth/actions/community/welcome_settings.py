"""Loads, checks and saves the settings that the welcome screen, form and onboarding share."""

from collections.abc import Container, Iterable, Mapping, Sequence

from msgspec.structs import replace

from hearth.actions.guilds.member_refresh import refreshing_members
from hearth.core.community.models import WelcomeSettings
from hearth.core.errors import invalid_form
from hearth.core.events.base import Event
from hearth.core.guilds.events import GuildUpdate
from hearth.core.permissions import P
from hearth.core.serialization import MAX_PROBLEMS
from hearth.core.text.emoji import normalize_emoji
from hearth.core.validation import FormProblem
from hearth.runtime.scopes import AuditDraft, GuildScope

FieldPath = tuple[str | int, ...]


async def load_welcome_settings(scope: GuildScope) -> WelcomeSettings:
    """Return the guild's welcome settings, or the defaults."""
    guild_id = scope.guild.id
    return await scope.runtime.metadata.welcome_settings(guild_id) or WelcomeSettings(
        guild_id=guild_id
    )


def visible_channel_ids(scope: GuildScope) -> Container[int]:
    """Return the IDs of the channels that the caller can see."""
    channels = scope.snapshot.channels.values()
    return {channel.id for channel in channels if scope.permissions_in(channel) & P.VIEW_CHANNEL}


def listable_channel_ids(scope: GuildScope) -> Container[int]:
    """Return the channels that a response may list. Managers get all, so that saving drops none."""
    return (
        scope.snapshot.channels
        if scope.has_permission(P.MANAGE_GUILD)
        else visible_channel_ids(scope)
    )


async def save_welcome_settings(
    scope: GuildScope,
    welcome: WelcomeSettings,
    features: Mapping[str, bool],
    audit: AuditDraft,
    member_ids: Sequence[int] = (),
) -> None:
    """Commit the settings, turn the guild's `features` on or off, and refresh some members."""
    if not any(change.is_changed for change in audit.changes):
        return
    unchanged = {feature for feature in scope.guild.features if feature not in features}
    new_features = tuple(sorted(unchanged | {name for name, on in features.items() if on}))
    guilds = (
        []
        if new_features == scope.guild.features
        else [replace(scope.guild, features=new_features)]
    )
    events: list[Event] = [GuildUpdate() for _ in guilds]
    async with refreshing_members(scope, member_ids) as entries:
        await scope.commit(
            save=guilds, store_only=[welcome, *entries], audit=[audit], events=events
        )


class WelcomeValidator:
    """Collects validation errors for the channels and emojis in a request."""

    def __init__(self, scope: GuildScope) -> None:
        self._snapshot = scope.snapshot
        self.problems: list[FormProblem] = []

    def check_channel(self, path: FieldPath, channel_id: int) -> int:
        """Return the ID of a channel, which must belong to the guild."""
        if channel_id not in self._snapshot.channels:
            self.problems.append((path, "CHANNEL_INVALID", "Channel does not exist."))
        return channel_id

    def check_channels(self, path: FieldPath, ids: Iterable[int]) -> tuple[int, ...]:
        """Validate and deduplicate channel IDs."""
        return tuple(
            dict.fromkeys(
                self.check_channel((*path, i), channel_id) for i, channel_id in enumerate(ids)
            )
        )

    def check_emoji(self, path: FieldPath, emoji_id: int | None, name: str | None) -> str | None:
        """Return a normalized Unicode emoji, or None for a custom emoji or no emoji."""
        normalized = None if emoji_id or not name else normalize_emoji(name)
        if emoji_id not in self._snapshot.emojis if emoji_id else name and normalized is None:
            text = "Use one Unicode emoji, or an emoji of this guild."
            self.problems.append((path, "EMOJI_INVALID", text))
        return normalized

    def raise_if_invalid(self) -> None:
        """Raise 50035 with all problems, if there are any."""
        if self.problems:
            raise invalid_form(*self.problems[:MAX_PROBLEMS])
