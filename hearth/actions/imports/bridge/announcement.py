"""The bridge's first post in a channel. Its last edit tells a snapshot that it is outdated.

An opt-out sends nothing, and a finish needn't either, so Discord would have no other trace of them.
"""

from contextlib import suppress

from msgspec.structs import replace

from hearth.actions.imports.bridge.copier import REFUSED_EMOJI
from hearth.actions.imports.bridge.link import ChannelLink
from hearth.actions.imports.bridge.poster import edit_post, post_notice, read_own_post
from hearth.core.guilds.channels import FORUM_TYPES
from hearth.core.imports.bridge.models import ANNOUNCEMENT_ID, LIVE, BridgePair
from hearth.core.imports.bridge.ports import UNKNOWN_CHANNEL, UNKNOWN_MESSAGE
from hearth.core.imports.foreign import ForeignChannel
from hearth.core.imports.ports import DiscordRejectedError

ANNOUNCEMENT = (
    "This channel is now bridged to <{url}>. Messages, names and files from here are copied there,"
    " and so are edits and deletions. Names that end in “· Hearth” write from there. {emoji} marks"
    " a message that didn't cross. To keep your messages out, have their copies deleted or report"
    " a problem, ask an administrator."
)


def _format(link: ChannelLink) -> str:
    return ANNOUNCEMENT.format(url=link.runtime.settings.origin, emoji=REFUSED_EMOJI)


async def announce(link: ChannelLink, channel: ForeignChannel) -> None:
    """Post the announcement, unless it was posted before."""
    await post_notice(link, channel, ANNOUNCEMENT_ID, _format(link))


async def record_opt_outs(link: ChannelLink) -> bool:
    """Leave a trace of the guild's newest opt-out on Discord. Return whether one was due."""
    opted_out_ms = await link.runtime.metadata.get_last_bridge_opt_out_ms(link.guild_id)
    pair = await link.find_pair(ANNOUNCEMENT_ID) if opted_out_ms else None
    if pair is None or pair.version == str(opted_out_ms):
        return False
    with suppress(DiscordRejectedError):  # The next post finds out what is wrong.
        await _touch_or_replace(link, replace(pair, version=str(opted_out_ms)))
    return True


async def _touch_or_replace(link: ChannelLink, pair: BridgePair) -> None:
    try:
        await touch_announcement(link, pair.version)
    except DiscordRejectedError as denied:
        if denied.code not in (UNKNOWN_MESSAGE, UNKNOWN_CHANNEL) or link.row.state != LIVE:
            raise
        # Somebody has deleted the post, or the webhook that could edit it.
        channel, id = (await link.fetch_access()).channel, link.runtime.make_id()
        await post_notice(link, channel, id, _format(link))
        new = await link.find_pair(id)
        assert new is not None
        old = replace(pair, id=id, removed=True)
        await link.runtime.write([old, replace(new, id=ANNOUNCEMENT_ID, version=pair.version)])


async def touch_announcement(link: ChannelLink, version: str = "") -> None:
    """Edit the announcement, unless this data may be outdated itself."""
    pair = await link.find_pair(ANNOUNCEMENT_ID)
    if pair is None or link.row.is_outdated:
        return
    target = link.webhook(_locate((await link.fetch_access()).channel, pair))
    await read_own_post(link, target, [pair])
    text = f"{_format(link)}\n-# Updated <t:{link.runtime.wall_ms() // 1000}:d>"
    body = {"content": text, "allowed_mentions": {"parse": list[str]()}}
    await edit_post(link, target, [pair], [replace(pair, version=version)], body)


async def check_announcement(link: ChannelLink, channel: ForeignChannel) -> None:
    """Pause the bridge if other data has edited it. The bot reads it, as a finish ends webhooks."""
    if pair := await link.find_pair(ANNOUNCEMENT_ID):
        with suppress(DiscordRejectedError):
            post = await link.client.read_message(_locate(channel, pair), pair.remote_id)
            if post and await link.has_unknown_edit(post, link.row.resumed_id):
                await link.pause_as_outdated()


def _locate(channel: ForeignChannel, pair: BridgePair) -> int:
    """Return the announcement's remote stream. In a forum, it has a thread of its own."""
    return pair.remote_id if channel.type in FORUM_TYPES else channel.id
