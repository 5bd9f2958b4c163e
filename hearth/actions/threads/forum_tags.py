"""Checks the tags and the pin of a post."""

from typing import Any

from msgspec import UNSET

from hearth.core.errors import MAX_PINNED_THREADS, TAG_REQUIRED, ApiError, invalid_form
from hearth.core.guilds.channels import FORUM_TYPES, Channel, ChannelPatch
from hearth.core.permissions import P
from hearth.core.threads.forums import ChannelFlag
from hearth.core.threads.models import PINNED
from hearth.runtime.scopes import ChannelScope

MAX_PINNED_POSTS = 5
"""Maximum pinned posts per forum."""


def validate_tags(
    scope: ChannelScope,
    forum: Channel,
    requested: list[int],
    current: tuple[int, ...] | None = None,
) -> tuple[int, ...]:
    """Validate a post's tags and return those to store. `current` is None for a new post.

    A post keeps the IDs of deleted tags until its tags change, so a request may repeat them.
    """
    tags, before = {tag.id: tag for tag in forum.available_tags}, set(current or ())
    for index, tag_id in enumerate(requested):
        if tag_id not in tags and tag_id not in before:
            text = "This channel has no tag with this ID."
            raise invalid_form((("applied_tags", index), "FORUM_TAG_UNKNOWN", text))
    applied = tuple(tag_id for tag_id in dict.fromkeys(requested) if tag_id in tags)
    changed = (before & tags.keys()) ^ set(applied)
    if any(tags[tag_id].moderated for tag_id in changed):
        scope.require(P.MANAGE_THREADS)
    if not applied and (current is None or changed) and forum.flags & ChannelFlag.REQUIRE_TAG:
        raise ApiError(TAG_REQUIRED)
    return applied


def post_values(scope: ChannelScope, body: ChannelPatch) -> dict[str, Any]:
    """Return the requested tags and flags of a post. Threads outside forums ignore both."""
    post = scope.channel
    forum = scope.snapshot.channels[post.parent_id or 0]
    values: dict[str, Any] = {}
    if forum.type not in FORUM_TYPES:
        return values
    if body.applied_tags is not UNSET:
        requested = body.applied_tags or []
        values["applied_tags"] = validate_tags(scope, forum, requested, post.applied_tags)
    if body.flags is not UNSET:
        values["flags"] = (body.flags or 0) & PINNED
        if values["flags"] & ~post.flags:
            scope.require(P.MANAGE_THREADS)
            active = (thread.channel for thread in scope.snapshot.threads.values())
            pinned = [
                thread
                for thread in active
                if thread.parent_id == forum.id and thread.flags & PINNED
            ]
            if len(pinned) >= MAX_PINNED_POSTS:
                raise ApiError(MAX_PINNED_THREADS)
    return values
