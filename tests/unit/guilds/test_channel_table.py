"""A `ChannelTable` behaves like a dict of channels, in a fraction of its memory."""

import tracemalloc

import pytest

from hearth.core.guilds.channel_table import ChannelTable, unpack_channels
from hearth.core.guilds.channels import Channel
from tests.contract.samples import entities

FIRST_ID = 1 << 60


def plain_channels(count):
    ids = range(FIRST_ID, FIRST_ID + 2 * count, 2)
    return {i: Channel(id=i, guild_id=FIRST_ID, type=0, name=f"room-{i % 999}") for i in ids}


@pytest.mark.parametrize("count", [0, 1, 5])
def test_a_table_equals_its_dict(count):
    plain = plain_channels(count)
    if count:
        plain = {entities.channel.id: entities.channel} | plain
    table = ChannelTable(plain, tuple(plain))
    assert (len(table), [*table], [*table.values()]) == (len(plain), [*plain], [*plain.values()])
    assert dict(table) == unpack_channels(table) == plain
    for key in (None, 0, *range(FIRST_ID - 1, FIRST_ID + 12)):
        assert (key in table, table.get(key)) == (key in plain, plain.get(key))
    with pytest.raises(KeyError):
        table[FIRST_ID + 1]


def test_a_plain_channel_takes_little_memory():
    plain = plain_channels(500)
    ids = tuple(plain)
    tracemalloc.start()
    try:
        table = ChannelTable(plain, ids)
        size = tracemalloc.get_traced_memory()[0]
    finally:
        tracemalloc.stop()
    assert size < 80 * len(table)
