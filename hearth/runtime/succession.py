"""Passes an owner's automations on to the next owner.

Each acts in the name of a member, and would stop once the former owner has no permissions. This is
a commit rule, so it covers transfers by the owner or the operator, and their undo.
"""

from collections.abc import Callable, Container, Sequence
from hashlib import blake2b

from msgspec.structs import replace

from hearth.core.commits import Entity
from hearth.core.events.base import Event
from hearth.core.guilds.models import Guild, Snapshot
from hearth.core.guilds.ownership import OwnerAction
from hearth.core.ids import first_id
from hearth.core.oauth.events import GuildIntegrationsUpdate
from hearth.core.users.auth.access import RECENT_MS
from hearth.core.webhooks.events import WebhooksUpdate
from hearth.runtime.change import Change, GuildCall
from hearth.runtime.runtime import Runtime


class _Succession:
    """Collects the automations that go from one owner to the next, if `may_pass` accepts them."""

    def __init__(self, before: Snapshot, guild: Guild, may_pass: Callable[[str], bool]) -> None:
        self._before, self._may_pass = before, may_pass
        self._former_id, self._heir_id = before.required_guild.owner_id, guild.owner_id
        self.guild = guild
        self.save: list[Entity] = []
        self.events: list[Event] = []
        self.fingerprints: list[str] = []
        """Those of the automations that return if the former owner gets the guild back."""

    def _claim(self, author_id: int | None, *settings: object) -> bool:
        """Return whether an automation passes on, and remember the settings that it has now."""
        fingerprint = _fingerprint(*settings)
        if author_id != self._former_id or not self._may_pass(fingerprint):
            return False
        self.fingerprints.append(fingerprint)
        return True

    def pass_roles(self) -> None:
        """Pass on role menus and the role for new members. Each use still checks the role."""
        for menu in self._before.role_menus.values():
            if self._claim(menu.author_id, "menu", menu.id, menu.role_ids):
                self.save.append(replace(menu, author_id=self._heir_id))
        offer = self.guild.auto_role
        if offer and self._claim(offer.author_id, "auto role", offer.role_id):
            self.guild = replace(self.guild, auto_role=replace(offer, author_id=self._heir_id))

    def pass_greeting(self) -> None:
        """Let a greeting by DM go on from its sender.

        A transfer needs no consent, so it must not put words into the new owner's account.
        """
        guild = self.guild
        author_id = self._former_id if guild.greeting_inherited else guild.greeting_sender_id
        settings = guild.greeting_sender_id, guild.greeting_text
        is_passed = self._claim(author_id, "greeting", *settings)
        self.guild = replace(guild, greeting_inherited=is_passed)

    def pass_webhooks(self) -> None:
        """Pass on feeds, and follows of the guild's own channels.

        The former owner knows the URL of any other webhook. A follow of another guild depends on
        their access there.
        """
        for webhook in self._before.webhooks.values():
            if not webhook.is_feed and webhook.source_guild_id != self.guild.id:
                continue
            settings = webhook.id, webhook.channel_id, webhook.role_id
            if not self._claim(webhook.user_id, "webhook", *settings):
                continue
            passed = webhook.taken_over_by(self._heir_id)
            if webhook.is_feed:  # Its creator may run the site, so their ban must still pause it.
                passed = replace(passed, former_user_id=webhook.former_user_id or self._former_id)
            self.save.append(passed)
            self.events.append(WebhooksUpdate(webhook.channel_id))

    def pass_bots(self, kept_ids: Container[int], recent_ids: Container[int]) -> None:
        """Pass on the bots that the former owner added. Recently added applications never return.

        An intruder in the account may have added those, and securing it no longer finds them.
        """
        for added in self._before.integrations.values():
            if added.user_id != self._former_id or added.bot_id in kept_ids:
                continue
            self.save.append(replace(added, user_id=self._heir_id, is_cap_deferred=False))
            self.events.append(GuildIntegrationsUpdate())
            if added.application_id not in recent_ids:
                self.fingerprints.append(_fingerprint("bot", added.bot_id))


async def pass_on_automations(runtime: Runtime, change: Change, call: GuildCall) -> None:
    """Add the former owner's automations to a commit that gives a guild a new owner."""
    before = call.before
    guild = next((each for each in change.save if type(each) is Guild), None)
    if guild is None or before.guild is None or guild.owner_id == before.guild.owner_id:
        return
    former_id = before.guild.owner_id
    undone = _find_undone_transfer(change.delete, guild.owner_id)
    if undone is not None and call.caller.user_id != former_id:
        # An intruder's automations and edits must not go on in the rightful owner's name.
        succession = _Succession(before, guild, undone.automations.__contains__)
    elif former_id in before.members and not await runtime.sanctions.is_suspended(former_id):
        succession = _Succession(before, guild, lambda _: True)
    else:
        return  # They have stopped, and wait for a manager to check them.
    succession.pass_greeting()
    succession.pass_roles()
    succession.pass_webhooks()
    succession.pass_bots(
        kept_ids=await _find_kept_bots(runtime, before, undone),
        recent_ids=await _find_recent_applications(runtime, former_id),
    )

    others = [each for each in change.save if each is not guild]
    change.save = [succession.guild, *others, *succession.save]
    change.events = [*change.events, *succession.events]
    change.store_only = [
        replace(row, automations=tuple(succession.fingerprints))
        if type(row) is OwnerAction
        else row
        for row in change.store_only
    ]


def _fingerprint(*settings: object) -> str:
    return blake2b(repr(settings).encode(), digest_size=12).hexdigest()


def _find_undone_transfer(deleted: Sequence[Entity], owner_id: int) -> OwnerAction | None:
    """Return the transfer that a commit overrides: the new owner's, or else the earliest."""
    transfers = [row for row in deleted if type(row) is OwnerAction and not row.is_deletion]
    own = [transfer for transfer in transfers if transfer.user_id == owner_id]
    return next(iter(own or transfers), None)


async def _find_kept_bots(
    runtime: Runtime, before: Snapshot, undone: OwnerAction | None
) -> set[int]:
    """Return the bots that don't pass on, starting with those whose token the former owner has.

    Even if a guild is given back freely, no new bot may get the returning owner's permissions.
    """
    guild = before.required_guild
    return {
        app.bot_id
        for app in await runtime.metadata.list_guild_applications(guild.id)
        if app.owner_id == guild.owner_id
        or (undone is not None and _fingerprint("bot", app.bot_id) not in undone.automations)
    }


async def _find_recent_applications(runtime: Runtime, user_id: int) -> set[int]:
    """Return the applications that a user has recently added to any guild."""
    after = first_id(runtime.wall_ms() - RECENT_MS)
    events = await runtime.metadata.security_changes(user_id, ["bot_added"], after)
    return {event.target_id or 0 for event in events}
