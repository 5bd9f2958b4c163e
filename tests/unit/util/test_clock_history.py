"""Conversions between IDs and times after the clock was set back."""

import pytest
from msgspec import msgpack

from hearth.core.clock_history import SLOWDOWN, ClockHistory, Gap
from hearth.core.ids import (
    SnowflakeGenerator,
    clock_shift_ms,
    created_ms,
    first_id,
    foreign_time_ms,
    raw_id,
    raw_ms,
    set_corrections,
)
from hearth.core.messages.models import Message
from hearth.core.messages.record import decode_record, encode_record

NOW, HOUR = 1_800_000_000_000, 3_600_000

JUMPED = ClockHistory(gaps=(Gap(NOW - 5 * HOUR, NOW - 3 * HOUR),))
"""The clock has been two hours ahead for five hours."""


def test_ids_keep_their_order_and_times_through_two_corrections() -> None:
    ids = SnowflakeGenerator(0)
    made = [(NOW - 6 * HOUR, ids.generate(NOW - 6 * HOUR))]
    made += [(at, ids.generate(at + 2 * HOUR)) for at in (NOW - 4 * HOUR, NOW - 1)]
    history = JUMPED.with_step_back(NOW + 2 * HOUR, NOW)
    set_corrections(history.corrections)
    made += [(at, ids.generate(at)) for at in (NOW, NOW + 1000)]
    history = history.with_gap(Gap(NOW + 2000, NOW + 2000 + HOUR), is_restart=False)
    made.append((NOW + 3000, ids.generate(NOW + 3000 + HOUR)))
    set_corrections(history.with_step_back(NOW + 4000 + HOUR, NOW + 4000).corrections)
    made += [(at, ids.generate(at)) for at in range(NOW + 5000, NOW + 4 * HOUR, HOUR // 7)]
    assert sorted(made, key=lambda pair: pair[1]) == made
    for at, id in made:
        assert 0 <= at - created_ms(id) <= SLOWDOWN**2
        assert first_id(at - 500) <= id < first_id(at + 500)
    assert [clock_shift_ms(id) // HOUR for _, id in made[:7]] == [0, -2, -2, 0, 0, -1, 0]
    assert raw_ms(made[-1][1]) == made[-1][0], "IDs are back at the clock"


def test_without_a_gap_only_the_future_is_wrong() -> None:
    set_corrections(ClockHistory().with_step_back(NOW + HOUR, NOW).corrections)
    assert [clock_shift_ms(raw_id(at)) for at in (NOW - 1, NOW + 1)] == [0, -HOUR]


@pytest.mark.parametrize(
    ("before", "gap_ms", "is_restart", "is_undone"),
    [
        (ClockHistory(), 2 * HOUR, True, True),
        (ClockHistory(), 9 * HOUR, False, True),
        (ClockHistory(), 9 * HOUR, True, False),
        (ClockHistory(), HOUR, False, False),
        (JUMPED, 2 * HOUR, False, False),
    ],
)
def test_a_jump_ahead_undoes_only_a_doubtful_correction(
    before: ClockHistory, gap_ms: int, is_restart: bool, is_undone: bool
) -> None:
    history = before.with_step_back(NOW + 2 * HOUR, NOW)
    history = history.with_gap(Gap(NOW, NOW + gap_ms), is_restart=is_restart)
    assert (not history.corrections) == is_undone
    assert ClockHistory.from_numbers(history.to_numbers()) == history


def test_a_record_has_a_time_only_if_its_id_has_another() -> None:
    id = raw_id(NOW + 2 * HOUR + 1)
    message = Message(id=id, channel_id=1, author_id=2, type=0, content="x")
    stored = msgpack.decode(encode_record(message)[1:])
    assert len(stored) == Message.__struct_fields__.index("own_time_ms")
    assert decode_record(encode_record(message)) == message
    assert foreign_time_ms(id) is None
    set_corrections(JUMPED.with_step_back(NOW + 2 * HOUR, NOW).corrections)
    record = encode_record(message)
    assert foreign_time_ms(id) == raw_ms(id)
    set_corrections(())
    assert decode_record(record).sent_at_ms == NOW
