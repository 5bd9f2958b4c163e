"""A subprocess downloads large search snapshots, and the leader steps in if that fails."""

from pathlib import Path

import pytest

from hearth.actions.messages.indexing import lifecycle, snapshots
from hearth.core.cluster.partitions import partition_of
from hearth.store.files.bucket import S3Bucket, blob_key
from hearth.store.search import shards
from hearth.store.search.fts import FtsIndex
from tests.support.actions.app import ANN, GUILD, AppHarness
from tests.support.actions.messages import say
from tests.support.services.s3 import S3Server


@pytest.mark.slow
async def test_the_leader_reads_a_large_snapshot_only_if_its_subprocess_fails(
    tmp_path: Path, s3: S3Server, monkeypatch: pytest.MonkeyPatch
) -> None:
    def read(hash: bytes):
        read_by_leader.append(hash)
        return leader.blobs.read(hash)

    monkeypatch.setattr(shards, "PART_BYTES", 70_000)
    monkeypatch.setattr(shards, "INLINE_PARTS", 1)
    app, partition, read_by_leader = await AppHarness.build(2), partition_of(GUILD), []
    leader, shard = app.leader, app.leader.search.shard(partition)
    for _ in range(30):
        await say(app, ANN, "word " * 399)
    await lifecycle.open_shard(leader, shard)
    await app.call("guild_search", ANN, query={"content": "word"}, guild_id=GUILD)
    await snapshots.save(leader, shard)
    directory = shards.ShardDirectory(tmp_path, FtsIndex(None))
    bucket = directory.bucket = S3Bucket(s3.place())
    for hash in shard.snapshot.blobs:
        size = await leader.blobs.size(hash)
        await bucket.put(blob_key(hash.hex()), leader.blobs.read(hash), size)
    for target, expected in enumerate(([], shard.snapshot.blobs)):
        await directory.restore(target, shard.snapshot, leader.settings.key, read)
        index = directory.get(target)
        assert (await index.count(), await index.check(), read_by_leader) == (30, [], expected)
        await bucket.delete(blob_key(hash.hex()))
    await directory.close()
    await app.close()
