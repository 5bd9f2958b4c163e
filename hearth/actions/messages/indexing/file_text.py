"""Adds the beginning of text files to their messages' search documents.

A message is indexed without its files, so that none of them can delay the index. A tag then marks
its document. That makes the index the work queue, which survives a crash and moves with a snapshot.
"""

import asyncio
import re
import time
from collections.abc import Awaitable
from contextlib import suppress
from typing import NamedTuple

from hearth.actions.messages.consumers.journal import throttle_since
from hearth.actions.messages.files.text_files import read_text
from hearth.actions.messages.indexing import steps
from hearth.actions.messages.indexing.documents import IndexChanges, build_documents, pinned_ids
from hearth.actions.messages.render import decode_messages
from hearth.core.ids import MAX_ID, created_ms, first_id
from hearth.core.messages.files.attachments import Attachment
from hearth.core.messages.models import Message
from hearth.core.messages.search.index import (
    FAILED_FILES_TAG,
    TEXT_FILES_TAG,
    UNREAD_FILES_TAG,
    IndexDamagedError,
    SearchIndex,
    list_text_files,
    user_tags,
    with_file_words,
)
from hearth.core.text.words import PHRASE_BREAK, index_terms, tokenize
from hearth.runtime.partitions import NotLeaderError
from hearth.runtime.runtime import Runtime
from hearth.runtime.state.search import Shard

MAX_TEXT_BYTES = 64 * 1024
"""How much of a message's text files is indexed, together."""

MAX_FULL_MESSAGES, REDUCED_TEXT_BYTES = 100, 4096
"""After this many messages with text files in a day, an author's files get a message's length.

Otherwise, one member could grow the index much faster with forwards than with text.
"""

BATCH_SIZE = 8
READ_TIMEOUT_S = 5.0
RETRY_INTERVAL_S = 900.0

DAY_MS = 86_400_000

_PIECE = re.compile(r".{1,1000}(?:\s|\Z)|.{1,1000}\W|.{1,1000}", re.DOTALL)
"""Tokenizing yields to the event loop after each piece, which ends between words if it can."""


class _FileWords(NamedTuple):
    files: list[Attachment]
    words: str
    is_complete: bool


async def index_new_files(runtime: Runtime) -> None:
    """Read all unread files. The newest come first, so that a backlog doesn't delay them."""
    state = runtime.search
    state.files_behind_since = runtime.clock.now()
    try:
        while shards := [each for each in steps.open_shards(runtime) if each.has_unread_files]:
            for shard in shards:
                shard.has_unread_files = False
                try:
                    if await _index_batch(runtime, shard, UNREAD_FILES_TAG, below=MAX_ID):
                        shard.has_unread_files = True
                except BaseException:
                    shard.has_unread_files = True
                    raise
    finally:
        state.files_behind_since = None


async def retry_failed_files(runtime: Runtime) -> None:
    """Try each file once more that couldn't be read."""
    for shard in steps.open_shards(runtime):
        below = MAX_ID
        while below:
            below = await _index_batch(runtime, shard, FAILED_FILES_TAG, below=below)


async def _index_batch(runtime: Runtime, shard: Shard, tag: str, *, below: int) -> int:
    """Read the files of the newest messages with a tag. Return the last ID, or 0 without any."""
    index = runtime.search.index_of(shard.journal)
    # The next leader, or the rebuild, finds the same tags.
    with suppress(NotLeaderError, IndexDamagedError):
        keys = await index.find_tagged([tag], below=below, limit=BATCH_SIZE)
        if not keys:
            return 0
        messages = decode_messages(await runtime.log.fetch(keys))
        texts = await asyncio.gather(*(_read_files(runtime, index, each) for each in messages))
        started_at = time.monotonic()
        found: dict[int, _FileWords] = {}
        for message, own in zip(messages, texts, strict=True):
            is_complete = None not in own
            if is_complete or tag == UNREAD_FILES_TAG:
                words = [await _tokenize_file(runtime, text) for text in own if text]
                joined = f" {PHRASE_BREAK} ".join(words)
                found[message.id] = _FileWords(list_text_files(message), joined, is_complete)
        if found or tag == UNREAD_FILES_TAG:
            await _store_words(runtime, shard, tag, keys, found)
        if runtime.load.is_busy:
            await throttle_since(started_at)
        return keys[-1][1]
    return 0


async def _read_files(runtime: Runtime, index: SearchIndex, message: Message) -> list[str | None]:
    """Return the beginning of each text file. A small one leaves its share to the others."""
    earlier = await index.find_tagged(
        [TEXT_FILES_TAG, *user_tags(message.author_id, mentioned=False)],
        above=first_id(created_ms(message.id) - DAY_MS),
        below=message.id,
        limit=MAX_FULL_MESSAGES,
    )
    budget = MAX_TEXT_BYTES if len(earlier) < MAX_FULL_MESSAGES else REDUCED_TEXT_BYTES
    files = sorted(list_text_files(message), key=lambda file: file.size)
    reads: list[Awaitable[str | None]] = []
    for position, file in enumerate(files):
        share = min(file.size, budget // (len(files) - position))
        budget -= share
        reads.append(read_text(runtime, file, max_bytes=share, timeout_s=READ_TIMEOUT_S))
    return await asyncio.gather(*reads)


async def _tokenize_file(runtime: Runtime, text: str) -> str:
    """Return a text's words, then their other spellings. Markup means nothing in a file."""
    words: list[str] = []
    spellings: list[str] = []
    for piece in _PIECE.findall(text):
        await runtime.load.yield_if_due()
        tokens = tokenize(piece)
        words.append(" ".join(tokens))
        spellings.append(" ".join(index_terms(piece)[len(tokens) :]))
    # Normalization turns some characters into eighteen.
    return " ".join(filter(None, words + spellings))[: 3 * len(text)]


async def _store_words(
    runtime: Runtime,
    shard: Shard,
    tag: str,
    keys: list[tuple[int, int]],
    found: dict[int, _FileWords],
) -> None:
    """Replace the documents. Their messages may have been edited or evicted since the read."""
    index = runtime.search.index_of(shard.journal)
    async with shard.lock, runtime.jobs.step(shard.journal):
        if not steps.is_open(runtime, shard):
            return
        progress = await steps.load(runtime, shard)
        tagged = await index.find_tagged([tag], below=keys[0][1] + 1, limit=len(keys))
        messages = decode_messages(await runtime.log.fetch(tagged))
        files = {message.id: list_text_files(message) for message in messages}
        pins = await pinned_ids(runtime, {message.channel_id for message in messages})
        documents = await build_documents(runtime, messages, pins)
        changes = IndexChanges(bulk=runtime.load.is_busy and not runtime.search.is_lazy)
        changes.deleted_ids = {id for _, id in tagged} - {document.id for document in documents}
        for document in documents:
            read = found.get(document.id)
            if read is not None and read.files and read.files == files[document.id]:
                changes.documents[document.id] = with_file_words(
                    document, read.words, is_complete=read.is_complete
                )
            elif tag == UNREAD_FILES_TAG:
                changes.documents[document.id] = document
        await steps.store(runtime, shard, progress, changes)
