"""The welcome screen and the guide, which show new members where to begin."""

from msgspec import UNSET
from msgspec.structs import replace

from hearth.actions.community.welcome_settings import Checks, channels_for, save_welcome, welcome_of
from hearth.core.models.audit import AuditAction
from hearth.core.models.welcome import GUIDE, WELCOME_SCREEN, Signpost
from hearth.core.models.welcome_screens import (
    EmojiForm,
    GuideEntryForm,
    GuideObject,
    GuidePut,
    WelcomeScreenObject,
    WelcomeScreenPatch,
    guide_object,
    welcome_screen_object,
)
from hearth.core.operations import operation
from hearth.core.patch import Change, changes
from hearth.core.permissions import P
from hearth.world.scopes import Audit, InGuild


@operation("GET", "/guilds/{guild_id}/welcome-screen")
async def get_guild_welcome_screen(here: InGuild) -> WelcomeScreenObject:
    """Return the welcome screen. While it is turned off, it is empty without MANAGE_GUILD."""
    if WELCOME_SCREEN not in here.guild.features and not here.may(P.MANAGE_GUILD):
        return WelcomeScreenObject(description=None, welcome_channels=[])
    return welcome_screen_object(await welcome_of(here), here.snapshot, channels_for(here))


@operation("PATCH", "/guilds/{guild_id}/welcome-screen", needs=P.MANAGE_GUILD, commits=True)
async def update_guild_welcome_screen(
    here: InGuild, body: WelcomeScreenPatch
) -> WelcomeScreenObject:
    """Change the welcome screen: a short text and up to five channels."""
    before = after = await welcome_of(here)
    if body.description is not UNSET:
        after = replace(after, description=body.description or None)
    if body.welcome_channels is not UNSET:
        checks = Checks(here)
        signs = tuple(
            Signpost(
                channel_id=checks.channel(("welcome_channels", i, "channel_id"), each.channel_id),
                description=each.description,
                emoji_id=each.emoji_id or None,
                emoji_name=checks.emoji(
                    ("welcome_channels", i, "emoji_name"), each.emoji_id, each.emoji_name
                ),
            )
            for i, each in enumerate(body.welcome_channels or ())
        )
        checks.finish()
        after = replace(after, channels=signs)
    snapshot, was_on = here.snapshot, WELCOME_SCREEN in here.guild.features
    on = was_on if body.enabled is None else body.enabled
    old, new = (
        welcome_screen_object(each, snapshot, snapshot.channels) for each in (before, after)
    )
    shown = [Change("welcome_screen", old, new), Change("welcome_screen_enabled", was_on, on)]
    audit = Audit(AuditAction.GUILD_UPDATE, here.guild.id, shown)
    await save_welcome(here, after, {WELCOME_SCREEN: on}, audit)
    return new


@operation("GET", "/guilds/{guild_id}/new-member-welcome")
async def get_guild_new_member_welcome(here: InGuild) -> GuideObject | None:
    """Return the guide for new members, or 204 if there is none. A draft needs MANAGE_GUILD."""
    welcome = await welcome_of(here)
    drafted = welcome.guide_message or welcome.first_steps or welcome.resources
    if welcome.guide_enabled or (drafted and here.may(P.MANAGE_GUILD)):
        return guide_object(welcome, here.snapshot, channels_for(here))
    return None


@operation("PUT", "/guilds/{guild_id}/new-member-welcome", needs=P.MANAGE_GUILD, commits=True)
async def put_guild_new_member_welcome(here: InGuild, body: GuidePut) -> GuideObject:
    """Change the guide for new members: a greeting, first steps, and channels worth reading."""
    before = after = await welcome_of(here)
    checks = Checks(here)
    if body.enabled is not None:
        after = replace(after, guide_enabled=body.enabled)
    greeting = body.welcome_message
    if greeting is not None and greeting.message != before.guide_message:
        authors = (here.who.user_id,) if here.member and greeting.message else ()
        after = replace(after, guide_message=greeting.message, guide_author_ids=authors)
    if (steps := body.new_member_actions) is not None:
        after = replace(after, first_steps=_signs(checks, "new_member_actions", steps))
    if (resources := body.resource_channels) is not None:
        after = replace(after, resources=_signs(checks, "resource_channels", resources))
    checks.finish()
    snapshot = here.snapshot
    old, new = (guide_object(each, snapshot, snapshot.channels) for each in (before, after))
    audit = Audit(AuditAction.HOME_SETTINGS_UPDATE, None, changes(old, new, body.__struct_fields__))
    await save_welcome(here, after, {GUIDE: after.guide_enabled}, audit)
    return new


def _signs(checks: Checks, name: str, forms: list[GuideEntryForm]) -> tuple[Signpost, ...]:
    signs: list[Signpost] = []
    for i, each in enumerate(forms):
        emoji = each.emoji or EmojiForm()
        signs.append(
            Signpost(
                channel_id=checks.channel((name, i, "channel_id"), each.channel_id),
                title=each.title,
                description=each.description or "",
                emoji_id=emoji.id or None,
                emoji_name=checks.emoji((name, i, "emoji"), emoji.id, emoji.name),
                talk=each.action_type == 1,
            )
        )
    return tuple(signs)
