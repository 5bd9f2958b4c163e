"""Uses the time of the announcement's last edit as a stamp that an older snapshot doesn't know.

Most changes leave their own trace on Discord. A deletion that is undone before it crosses doesn't.
"""

from contextlib import suppress

from msgspec.structs import replace

from hearth.actions.imports.bridge.link import BlockedError, ChannelLink
from hearth.actions.imports.bridge.poster import edit_post, read_own_post
from hearth.core.guilds.channels import FORUM_TYPES
from hearth.core.imports.bridge.models import ANNOUNCEMENT_ID, BridgePair
from hearth.core.imports.bridge.ports import WebhookTarget
from hearth.core.imports.ports import DiscordRejectedError

_INVISIBLE = "\N{WORD JOINER}"


async def check_stamp(link: ChannelLink) -> None:
    """Pause the bridge if other data has left a stamp."""
    if pair := await link.find_pair(ANNOUNCEMENT_ID):
        with suppress(DiscordRejectedError, BlockedError):
            post = await read_own_post(link, await _aim(link, pair), [pair])
            if pair.after_id < pair.remote_id:  # An unknown time would hide the next stamp.
                known_id = max(post.edited_id, pair.remote_id)
                await link.runtime.write([replace(pair, after_id=known_id)])


async def leave_stamp(link: ChannelLink) -> None:
    """Edit the announcement without a visible change, unless somebody has deleted it."""
    if pair := await link.find_pair(ANNOUNCEMENT_ID):
        with suppress(DiscordRejectedError):
            target = await _aim(link, pair)
            before = (await read_own_post(link, target, [pair])).content
            after = before.removesuffix(_INVISIBLE)
            if after == before:
                after += _INVISIBLE
            body = {"content": after, "allowed_mentions": {"parse": ()}}
            await edit_post(link, target, [pair], [pair], body)


async def _aim(link: ChannelLink, pair: BridgePair) -> WebhookTarget:
    """Return the webhook, aimed at the announcement. In a forum, that is a thread of its own."""
    is_forum = (await link.load_snapshot()).channels[link.id].type in FORUM_TYPES
    return link.webhook(pair.remote_id if is_forum else 0)
