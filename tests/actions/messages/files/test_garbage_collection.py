"""Garbage collection of unused blobs after a grace period."""

import math

from hearth.actions.messages.files.assets import as_chunks, store_blob
from hearth.actions.messages.files.garbage_collection import (
    BLOB_GRACE_S,
    IMAGE_CACHE_TTL_S,
    collect_blobs,
)
from hearth.runtime.maintenance import check_stores
from tests.support.actions.app import ANN, GUILD, AppHarness
from tests.support.actions.emojis import MOVING, make, read_image
from tests.support.actions.operator import operate
from tests.support.samples.images import still


async def test_only_unreferenced_blobs_are_deleted(app: AppHarness) -> None:
    runtime = app.leader
    emoji = await make(app)
    orphan = (await store_blob(runtime, b"orphan")).hash
    assert await app.run_job(collect_blobs) == 0
    app.clock.seconds += BLOB_GRACE_S
    young = (await store_blob(runtime, b"young")).hash
    assert await app.run_job(collect_blobs) == 0, "not before the grace period is over"
    app.clock.seconds += 1
    assert await app.run_job(collect_blobs) == 1
    assert await runtime.blobs.size(orphan) is None
    assert await runtime.blobs.size(young) == 5
    assert await read_image(app, emoji["id"]) is not None
    await app.call("delete_guild_emoji", ANN, guild_id=GUILD, emoji_id=int(emoji["id"]))
    assert await app.run_job(collect_blobs) == 0, "the emoji can still be restored"
    await operate(app, "erase_deleted_as_operator", guild=str(GUILD))
    assert await app.run_job(collect_blobs) == 1
    app.clock.seconds += BLOB_GRACE_S
    assert await app.run_job(collect_blobs) == 1
    assert [some async for some in runtime.blobs.iter_older_than(1e12)] == [[]]


async def test_blobs_stored_again_during_the_collection_stay(app: AppHarness) -> None:
    runtime = app.leader
    hash = (await store_blob(runtime, b"again")).hash
    app.clock.seconds += BLOB_GRACE_S + 1
    than = runtime.clock.wall() - BLOB_GRACE_S
    assert await runtime.metadata.filter_referenced_blobs([hash]) == set()
    assert (await store_blob(runtime, b"again")).hash == hash
    assert not await runtime.blobs.delete(hash, than)


async def test_unused_variants_are_deleted(app: AppHarness) -> None:
    runtime = app.leader
    hash = (await store_blob(runtime, still())).hash
    for requested in range(2):
        app.clock.seconds += IMAGE_CACHE_TTL_S
        await runtime.blobs.touch(hash)
        key = await runtime.images.make_variant(hash, "webp", 16, animated=False)
        await app.run_job(collect_blobs)
        assert await runtime.images.cache.size(key) is not None, requested
    app.clock.seconds += IMAGE_CACHE_TTL_S + 1
    await app.run_job(collect_blobs)
    assert await runtime.images.cache.size(key) is None


async def test_resized_copies_go_with_their_original(app: AppHarness) -> None:
    runtime = app.leader
    cache = runtime.images.cache

    async def cached() -> set[bytes]:
        return {key async for batch in cache.iter_older_than(math.inf) for key in batch}

    async def resize(emoji_id: str) -> None:
        asset = await runtime.metadata.asset(f"emojis/{emoji_id}")
        assert asset is not None
        await runtime.images.make_variant(asset.blob, "webp", 16, animated=False)

    await resize((await make(app))["id"])
    kept = await cached()
    doomed = await make(app, image=MOVING)
    await resize(doomed["id"])
    await cache.put(as_chunks(b"of an earlier version"), 100, under=bytes(32))
    await app.call("delete_guild_emoji", ANN, guild_id=GUILD, emoji_id=int(doomed["id"]))
    await operate(app, "erase_deleted_as_operator", guild=str(GUILD))
    app.clock.seconds += BLOB_GRACE_S + 1
    await app.run_job(collect_blobs)
    assert await cached() == kept


async def test_the_check_names_missing_blobs(app: AppHarness) -> None:
    runtime = app.leader
    emoji = await make(app)
    assert [fault for fault in await check_stores(runtime) if "File" in fault] == []
    asset = await runtime.metadata.asset(f"emojis/{emoji['id']}")
    assert asset is not None
    assert await runtime.blobs.delete(asset.blob, 1e12)
    assert f"File {asset.blob.hex()} is gone, and something refers to it." in await check_stores(
        runtime
    )
