"""Queries for community features, as part of `MetadataStore`."""

from typing import Protocol

from hearth.core.cluster.partitions import PartitionFilter
from hearth.core.community.models import (
    InviteTargets,
    JoinRequest,
    OnboardingAnswers,
    VanityUrl,
    WelcomeSettings,
)
from hearth.core.community.scheduled_events.models import Attendance, ScheduledEvent
from hearth.core.community.templates import Template
from hearth.core.guilds.models import Guild


class CommunityStore(Protocol):
    """Scheduled events, attendees, templates and discoverable guilds."""

    async def scheduled_event(self, event_id: int) -> ScheduledEvent | None:
        """Return an event, including a completed or canceled one."""
        ...

    async def due_events(
        self, wall_ms: int, partitions: PartitionFilter = None
    ) -> list[ScheduledEvent]:
        """Return the events of all guilds whose `due_ms` has come."""
        ...

    async def attendees(
        self,
        event_id: int,
        occurrence_id: int,
        limit: int,
        *,
        before: int | None = None,
        after: int | None = None,
    ) -> list[Attendance]:
        """Return who attends an occurrence, or the series for 0, ordered by ID.

        With `before`, these are the last ones before this user.
        """
        ...

    async def attendee_count(self, event_id: int, occurrence_id: int) -> int:
        """Return the number of users who attend an occurrence, or the series for 0."""
        ...

    async def attendee_counts(self, guild_id: int) -> dict[int, int]:
        """Return the number of attendees for each open event of a guild that has some."""
        ...

    async def member_attendances(self, guild_id: int, user_id: int) -> list[Attendance]:
        """Return a member's RSVPs in a guild."""
        ...

    async def occurrence_attendances(self, event_id: int) -> list[Attendance]:
        """Return the RSVPs to individual occurrences of a series."""
        ...

    async def template(self, code: str) -> Template | None:
        """Return a template by its code."""
        ...

    async def guild_template(self, guild_id: int) -> Template | None:
        """Return a guild's template."""
        ...

    async def listed_guilds(self) -> list[Guild]:
        """Return the guilds with the DISCOVERABLE feature, ordered by ID."""
        ...

    async def member_count(self, guild_id: int) -> int:
        """Return the number of members of a guild."""
        ...


class WelcomeStore(Protocol):
    """Welcome settings, join requests, vanity URLs and the targets of invites."""

    async def welcome_settings(self, guild_id: int) -> WelcomeSettings | None:
        """Return a guild's welcome settings, if it ever saved any."""
        ...

    async def onboarding_answers(self, guild_id: int, user_id: int) -> OnboardingAnswers | None:
        """Return the options that a member chose. They are deleted with the member."""
        ...

    async def join_request(self, guild_id: int, request_id: int) -> JoinRequest | None:
        """Return a guild's join request by its ID."""
        ...

    async def user_join_request(self, guild_id: int, user_id: int) -> JoinRequest | None:
        """Return a user's request to join a guild. A user has at most one for each guild."""
        ...

    async def user_join_requests(self, user_id: int) -> list[JoinRequest]:
        """Return all join requests of a user, oldest first."""
        ...

    async def join_requests(
        self, guild_id: int, status: str, limit: int, *, before: int | None, after: int | None
    ) -> list[JoinRequest]:
        """Return a guild's join requests in one state: newest first, with `after` oldest first."""
        ...

    async def join_requests_by_invite(self, guild_id: int, code: str) -> list[JoinRequest]:
        """Return the join requests that came by an invite and are not approved."""
        ...

    async def count_join_requests(self, guild_id: int, status: str) -> int:
        """Return the number of a guild's join requests in one state."""
        ...

    async def vanity_url(self, code: str) -> VanityUrl | None:
        """Return the vanity URL with exactly this code.

        Saving a code twice is a `ConflictError`.
        """
        ...

    async def invite_targets(self, code: str) -> InviteTargets | None:
        """Return the users of a targeted invite. They are deleted with the invite."""
        ...
