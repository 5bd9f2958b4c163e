"""A snowflake can be chosen for its partition, and still belongs to its node alone."""

from hearth.core.cluster.partitions import PARTITIONS, partition_of
from hearth.core.ids import EPOCH_MS, SnowflakeGenerator, created_ms


def test_colocated_ids_ascend_and_keep_their_node() -> None:
    generator, wall_ms = SnowflakeGenerator(5), EPOCH_MS + 1000
    ids: list[int] = []
    for other_id in range(2 * PARTITIONS, 0, -7):
        ids.append(generator.generate_congruent(wall_ms, other_id, PARTITIONS))
        assert partition_of(ids[-1]) == partition_of(other_id)
        ids.append(generator.generate(wall_ms))
    assert ids == sorted({*ids})
    assert {id >> 12 & 1023 for id in ids} == {5}
    assert created_ms(ids[0]) == wall_ms
