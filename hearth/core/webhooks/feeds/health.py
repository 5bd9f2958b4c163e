"""Decides what keeps a feed from delivering. A check's result alone can't tell."""

from hearth.core.guilds.channels import FORUM_TYPES, TEXT_CHANNELS, Channel
from hearth.core.ids import created_ms
from hearth.core.threads.forums import ChannelFlag
from hearth.core.webhooks.feeds.models import Feed

MAX_CHECK_GAP_MS = 3_600_000
"""A feed that goes longer without a check can miss entries, whatever the reason."""


def find_problem(feed: Feed, channel: Channel, tag_id: int | None, wall_ms: int) -> str | None:
    """Return a feed's problem, even if no new entry has run into it yet."""
    if channel.type not in TEXT_CHANNELS | FORUM_TYPES:
        return "rejected"
    has_tag = any(tag.id == tag_id for tag in channel.available_tags)
    if channel.type in FORUM_TYPES and channel.flags & ChannelFlag.REQUIRE_TAG and not has_tag:
        return "tag_required"
    checked_at_ms = feed.checked_at_ms or created_ms(feed.id)
    if feed.problem == "busy":  # A short wait for the host is no problem.
        next_check_ms = max(feed.due_at_ms or 0, wall_ms)
        return "busy" if next_check_ms - checked_at_ms > MAX_CHECK_GAP_MS else None
    if feed.problem and feed.problem != "tag_required":
        return feed.problem
    return "delayed" if wall_ms - checked_at_ms > MAX_CHECK_GAP_MS else None
