"""The welcome screen and the guide, which show new members where to begin."""

from msgspec import UNSET
from msgspec.structs import replace

from hearth.actions.community.welcome_settings import (
    WelcomeValidator,
    listable_channel_ids,
    load_welcome_settings,
    save_welcome_settings,
)
from hearth.core.community.models import GUIDE_FEATURE, WELCOME_SCREEN_FEATURE, RecommendedChannel
from hearth.core.community.welcome_screens import (
    EmojiForm,
    GuideEntryForm,
    GuideObject,
    GuidePut,
    WelcomeScreenObject,
    WelcomeScreenPatch,
    guide_object,
    welcome_screen_object,
)
from hearth.core.guilds.audit_log import AuditAction
from hearth.core.operations import operation
from hearth.core.patch import FieldChange, diff_fields
from hearth.core.permissions import P
from hearth.runtime.scopes import AuditDraft, GuildScope


@operation("GET", "/guilds/{guild_id}/welcome-screen")
async def get_guild_welcome_screen(scope: GuildScope) -> WelcomeScreenObject:
    """Return the welcome screen. While it is turned off, it is empty without MANAGE_GUILD."""
    if WELCOME_SCREEN_FEATURE not in scope.guild.features and not scope.has_permission(
        P.MANAGE_GUILD
    ):
        return WelcomeScreenObject(description=None, welcome_channels=[])
    return welcome_screen_object(
        await load_welcome_settings(scope), scope.snapshot, listable_channel_ids(scope)
    )


@operation("PATCH", "/guilds/{guild_id}/welcome-screen", needs=P.MANAGE_GUILD, lock="call")
async def update_guild_welcome_screen(
    scope: GuildScope, body: WelcomeScreenPatch
) -> WelcomeScreenObject:
    """Update the welcome screen: a short text and up to five channels."""
    before = after = await load_welcome_settings(scope)
    if body.description is not UNSET:
        after = replace(after, description=body.description or None)
    if body.welcome_channels is not UNSET:
        validator = WelcomeValidator(scope)
        recommendations = tuple(
            RecommendedChannel(
                channel_id=validator.check_channel(
                    ("welcome_channels", i, "channel_id"), item.channel_id
                ),
                description=item.description,
                emoji_id=item.emoji_id or None,
                emoji_name=validator.check_emoji(
                    ("welcome_channels", i, "emoji_name"), item.emoji_id, item.emoji_name
                ),
            )
            for i, item in enumerate(body.welcome_channels or ())
        )
        validator.raise_if_invalid()
        after = replace(after, channels=recommendations)
    snapshot, was_enabled = scope.snapshot, WELCOME_SCREEN_FEATURE in scope.guild.features
    enabled = was_enabled if body.enabled is None else body.enabled
    old, new = (
        welcome_screen_object(item, snapshot, snapshot.channels) for item in (before, after)
    )
    audit_changes = [
        FieldChange("welcome_screen", old, new),
        FieldChange("welcome_screen_enabled", was_enabled, enabled),
    ]
    audit = AuditDraft(AuditAction.GUILD_UPDATE, scope.guild.id, audit_changes)
    await save_welcome_settings(scope, after, {WELCOME_SCREEN_FEATURE: enabled}, audit)
    return new


@operation("GET", "/guilds/{guild_id}/new-member-welcome")
async def get_guild_new_member_welcome(scope: GuildScope) -> GuideObject | None:
    """Return the guide for new members, or 204 if there is none. A draft needs MANAGE_GUILD."""
    welcome = await load_welcome_settings(scope)
    drafted = welcome.guide_message or welcome.first_steps or welcome.resources
    if welcome.guide_enabled or (drafted and scope.has_permission(P.MANAGE_GUILD)):
        return guide_object(welcome, scope.snapshot, listable_channel_ids(scope))
    return None


@operation(
    "PUT",
    "/guilds/{guild_id}/new-member-welcome",
    needs=P.MANAGE_GUILD,
    lock="call",
    extension=True,
)
async def put_guild_new_member_welcome(scope: GuildScope, body: GuidePut) -> GuideObject:
    """Update the guide for new members: a greeting, first steps, and channels worth reading."""
    before = after = await load_welcome_settings(scope)
    validator = WelcomeValidator(scope)
    if body.enabled is not None:
        after = replace(after, guide_enabled=body.enabled)
    greeting = body.welcome_message
    if greeting is not None and greeting.message != before.guide_message:
        authors = (scope.caller.user_id,) if scope.member and greeting.message else ()
        after = replace(after, guide_message=greeting.message, guide_author_ids=authors)
    if (steps := body.new_member_actions) is not None:
        after = replace(
            after, first_steps=_build_recommendations(validator, "new_member_actions", steps)
        )
    if (resources := body.resource_channels) is not None:
        after = replace(
            after, resources=_build_recommendations(validator, "resource_channels", resources)
        )
    validator.raise_if_invalid()
    snapshot = scope.snapshot
    old, new = (guide_object(state, snapshot, snapshot.channels) for state in (before, after))
    audit = AuditDraft(
        AuditAction.HOME_SETTINGS_UPDATE, None, diff_fields(old, new, body.__struct_fields__)
    )
    await save_welcome_settings(scope, after, {GUIDE_FEATURE: after.guide_enabled}, audit)
    return new


def _build_recommendations(
    validator: WelcomeValidator, name: str, forms: list[GuideEntryForm]
) -> tuple[RecommendedChannel, ...]:
    recommendations: list[RecommendedChannel] = []
    for i, form in enumerate(forms):
        emoji = form.emoji or EmojiForm()
        recommendations.append(
            RecommendedChannel(
                channel_id=validator.check_channel((name, i, "channel_id"), form.channel_id),
                title=form.title,
                description=form.description or "",
                emoji_id=emoji.id or None,
                emoji_name=validator.check_emoji((name, i, "emoji"), emoji.id, emoji.name),
                talk=form.action_type == 1,
            )
        )
    return tuple(recommendations)
