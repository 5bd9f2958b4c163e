"""Finds the public pages of the channels, posts, messages and files that a page refers to."""

from collections.abc import Iterable, Sequence

from msgspec import Struct

from hearth.actions.community.archive.scope import ArchiveScope
from hearth.actions.messages.render import decode_messages
from hearth.core.community.archive.parts import file_path, own_files, redact
from hearth.core.errors import ApiError
from hearth.core.operations import SYSTEM, operation
from hearth.core.text.references import PageLink, Reference
from hearth.runtime.dispatch import dispatch
from hearth.runtime.runtime import Runtime

MAX_REFERENCES, MAX_LINKED_CHANNELS = 200, 20
"""Bounds the reads for one page. Further references look like those to something hidden."""


class ArchiveLinkQuery(Struct):
    """Pairs of a channel or thread ID and a message ID, as in `Reference`."""

    references: list[tuple[int, int]]


async def load_links(runtime: Runtime, references: Iterable[Reference]) -> dict[str, PageLink]:
    """Return the pages of the public ones among `references`, in any guild, by `Reference.key`.

    A moved message is found where it is now, and so is the first message of a merged post.
    """
    wanted = [*dict.fromkeys(references)][:MAX_REFERENCES]
    links = await _find_pages(runtime, wanted)
    missing = {item: item.message_id or item.channel_id for item in wanted if item.key not in links}
    if not missing:
        return links
    locations = await runtime.metadata.get_message_locations({*missing.values()})
    moves = [
        (item, Reference(channel_id, message_id))
        for item, message_id in missing.items()
        if message_id in locations
        for channel_id in locations[message_id].channel_ids
    ]
    moved = await _find_pages(runtime, [new for _, new in moves])
    return links | {old.key: moved[new.key] for old, new in moves if new.key in moved}


async def _find_pages(runtime: Runtime, wanted: Sequence[Reference]) -> dict[str, PageLink]:
    if not wanted:
        return {}
    roots = await runtime.metadata.published_roots({item.channel_id for item in wanted})
    queries: dict[int, ArchiveLinkQuery] = {}
    for item in wanted:
        if root_id := roots.get(item.channel_id):
            queries.setdefault(root_id, ArchiveLinkQuery([])).references.append(item)
    links: dict[str, PageLink] = {}
    for root_id, query in [*queries.items()][:MAX_LINKED_CHANNELS]:
        try:
            links |= await dispatch(
                runtime, find_archive_links, SYSTEM, {"channel_id": root_id}, query
            )
        except ApiError:
            continue  # The channel is hidden or its leader is down, and the page works without it.
    return links


@operation()
async def find_archive_links(scope: ArchiveScope, body: ArchiveLinkQuery) -> dict[str, PageLink]:
    """Return the pages for references to this channel, its public messages and their files."""
    channel, path = scope.channel, f"/archive/{scope.channel.id}"
    own = Reference(channel.id)
    links = {own.key: PageLink(path, redact(channel.name))} if own in body.references else {}
    wanted = [Reference(*item) for item in body.references if item != own]
    if not wanted:
        return links
    files = await scope.runtime.metadata.files_by_id(item.message_id for item in wanted)
    owners = {f.id: Reference(f.channel_id, f.message_id) for f in files if f.message_id}
    targets = {item: owners.get(item.message_id, item) for item in wanted}
    post_ids = {
        item: item.message_id if item.channel_id == channel.id else item.channel_id
        for item in targets.values()
    }
    threads = await scope.runtime.metadata.archive_threads(channel.id, {*post_ids.values()})
    keys = {scope.first_message_key(id, threads) for id in post_ids.values()}
    keys |= {item for item in post_ids if item.channel_id in threads and item.message_id}
    found = await scope.filter_public(decode_messages(await scope.runtime.log.fetch([*keys])))
    public = {(message.channel_id, message.id): message for message in found}
    titles, authors = await scope.load_titles(threads), await scope.load_authors(found)
    for item, target in targets.items():
        post_id = post_ids[target]
        first = public.get(scope.first_message_key(post_id, threads))
        is_reply = target.message_id not in (0, post_id)
        if not (first and (message := public.get(target) if is_reply else first)):
            continue
        if item == target:
            # A cursor leads to the reply wherever the pages before it end.
            query = f"?after={message.id - 1}#m{message.id}" if is_reply else ""
            name = titles.get(post_id) or redact(channel.name)
            links[item.key] = PageLink(f"{path}/{post_id}{query}", name, authors[message.id])
        elif file := next((f for f in own_files(message) if f.id == item.message_id), None):
            url = file_path(f"{path}/{post_id}", message.id, file)
            links[item.key] = PageLink(url, file.filename, is_file=True)
    return links
