"""A worker's cache of channel heads behaves like a dict that forgets unneeded channels."""

import random
from types import SimpleNamespace

from hearth.core.ids import MAX_ID
from hearth.net.cluster.channel_heads import SHARDS, ChannelHead, ChannelHeadCache

CHANNEL_IDS = [MAX_ID - step * SHARDS - shard for step in range(6) for shard in range(2)]


async def test_random_updates_and_prunes():
    rng, cache = random.Random(1), ChannelHeadCache()
    expected, recent = {}, set()
    for _ in range(500):
        if rng.random() < 0.2:
            held = rng.sample(CHANNEL_IDS, 6)
            cache.prune([SimpleNamespace(channels=held[:2], threads=held[2:4], archived=held[4:])])
            expected = {i: head for i, head in expected.items() if i in held or i in recent}
            recent = set()
        else:
            channel_id, version = rng.choice(CHANNEL_IDS), rng.getrandbits(63)
            last_id = rng.choice([None, rng.randint(1, MAX_ID)])
            pins = rng.choice([None, [], [(version, 7)]])
            cache.update_heads([ChannelHead(channel_id, last_id, pins, version)])
            if pins is None:
                pins = expected.get(channel_id, (None, 0, []))[2]
            expected[channel_id] = last_id, version, pins
            recent.add(channel_id)
        for i in CHANNEL_IDS:
            head = cache.last_id(i), cache.channel_version(i), await cache.pins(i)
            assert head == expected.get(i, (None, 0, []))
