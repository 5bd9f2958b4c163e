"""Removes the characters from the messages that deleted accounts leave behind."""

from functools import partial

from msgspec.structs import replace

from hearth.actions.messages.authored import iter_authored
from hearth.actions.messages.bulk_delete import PAGE_SIZE
from hearth.actions.messages.copy_sync import CopyScope
from hearth.actions.messages.rewrite import rewrite_messages
from hearth.core.batches import batched
from hearth.core.messages.characters import CHARACTER_USER_MARKER
from hearth.core.operations import SYSTEM, operation
from hearth.runtime.dispatch import dispatch
from hearth.runtime.runtime import Runtime


# On a crash: a job repeats the step.
async def erase_characters(runtime: Runtime) -> None:
    """Scan the log once for all deleted users who have posted as a character."""
    metadata = runtime.metadata
    deleted: list[int] = []
    for ids in batched(await metadata.markers(CHARACTER_USER_MARKER), PAGE_SIZE):
        named = {user.id for user in await metadata.users(ids) if not user.is_anonymized}
        deleted += [id for id in ids if id not in named]
    async for pages in iter_authored(runtime.log, deleted, PAGE_SIZE):
        for channel_id, messages in pages:
            if ids := [message.id for message in messages if message.character]:
                await dispatch(runtime, remove_characters, SYSTEM, {"place_id": channel_id}, ids)
    await metadata.delete_markers(CHARACTER_USER_MARKER, deleted)


@operation()
async def remove_characters(scope: CopyScope, body: list[int]) -> None:
    """Remove the characters from these messages, also in a deleted channel or guild."""
    if scope.aggregate.id:
        channel_id = int(scope.params["place_id"])
        await rewrite_messages(scope, channel_id, body, partial(replace, character=None))
