"""Checks the tags and the pin of a post."""

from typing import Any

from msgspec import UNSET

from hearth.core.errors import MAX_PINNED_THREADS, TAG_REQUIRED, Refused, invalid_form
from hearth.core.models.channels import FORUMS, Channel, ChannelPatch
from hearth.core.models.forums import ChannelFlag
from hearth.core.models.threads import PINNED
from hearth.core.permissions import P
from hearth.world.scopes import InChannel

MOST_PINNED = 5
"""Maximum pinned posts of a forum."""


def checked_tags(
    here: InChannel, forum: Channel, wanted: list[int], had: tuple[int, ...] | None = None
) -> tuple[int, ...]:
    """Return the tags to store for a new post, or for one that `had` tags.

    A post keeps the IDs of deleted tags until its tags change, so a request may repeat them.
    """
    tags, before = {tag.id: tag for tag in forum.available_tags}, set(had or ())
    for at, tag_id in enumerate(wanted):
        if tag_id not in tags and tag_id not in before:
            text = "This channel has no tag with this ID."
            raise invalid_form((("applied_tags", at), "FORUM_TAG_UNKNOWN", text))
    applied = tuple(tag_id for tag_id in dict.fromkeys(wanted) if tag_id in tags)
    changed = (before & tags.keys()) ^ set(applied)
    if any(tags[tag_id].moderated for tag_id in changed):
        here.require(P.MANAGE_THREADS)
    if not applied and (had is None or changed) and forum.flags & ChannelFlag.REQUIRE_TAG:
        raise Refused(TAG_REQUIRED)
    return applied


def post_values(here: InChannel, body: ChannelPatch) -> dict[str, Any]:
    """Return the requested tags and flags of a post. Threads outside of forums ignore both."""
    post = here.channel
    forum = here.snapshot.channels[post.parent_id or 0]
    values: dict[str, Any] = {}
    if forum.type not in FORUMS:
        return values
    if body.applied_tags is not UNSET:
        wanted = body.applied_tags or []
        values["applied_tags"] = checked_tags(here, forum, wanted, post.applied_tags)
    if body.flags is not UNSET:
        values["flags"] = (body.flags or 0) & PINNED
        if values["flags"] & ~post.flags:
            here.require(P.MANAGE_THREADS)
            active = (each.channel for each in here.snapshot.threads.values())
            pinned = [each for each in active if each.parent_id == forum.id and each.flags & PINNED]
            if len(pinned) >= MOST_PINNED:
                raise Refused(MAX_PINNED_THREADS)
    return values
