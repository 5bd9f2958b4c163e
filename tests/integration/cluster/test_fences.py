"""The fences in PostgreSQL and Cassandra stop a leader that has been replaced.

`storage/test_cassandra_ring.py` runs the same check with the fences in place.
"""

from pathlib import Path

import pytest

from hearth.store.cassandra.url import parse_cassandra_url
from tests.support.cluster.bare_leaders import (
    CHANNELS,
    STORES,
)
from tests.support.cluster.leader_faults import Leaders
from tests.support.services import cassandra
from tests.support.sizes import SOAK

pytestmark = [pytest.mark.timeout(3600 if SOAK else 900)]


@pytest.fixture
def leaders(tmp_path: Path) -> Leaders:
    return Leaders(tmp_path, parse_cassandra_url(cassandra.reset_keyspace()))


async def test_both_stores_fail_the_check_without_their_fences(leaders: Leaders) -> None:
    def has_duplicates(store: str) -> bool:
        streams = (leaders.acknowledged[store, channel] for channel in CHANNELS)
        return any(len(dict(posts)) < len(posts) for posts in streams)

    async with leaders.running(has_fences=False), leaders.fault("cut from its lease", 0):
        await leaders.wait_until(lambda: all(map(has_duplicates, STORES)))
    assert {store for store, _ in await leaders.find_violations()} == {*STORES}
