"""Calculations of the media server: sequence numbers, losses, loudness, layers and bandwidth."""

import itertools
import random
from collections.abc import Callable
from typing import Any

import pytest
from hypothesis import given
from hypothesis import strategies as st

from hearth.sfu.allocator import (
    LayerRequest,
    allocate,
    fair_shares,
    ideal_layer,
    next_upgrade_bitrate,
    total_bitrate,
)
from hearth.sfu.bandwidth import (
    INITIAL_BITRATE,
    MAX_BITRATE,
    MIN_BITRATE,
    PROBE_DURATION_S,
    BandwidthEstimator,
)
from hearth.sfu.codecs import (
    PICTURE_ID_MODULUS,
    TL0_INDEX_MODULUS,
    parse_h264,
    parse_vp8,
    renumber_vp8,
)
from hearth.sfu.numbering import SequenceRewriter, choose_offset
from hearth.sfu.reception import ReceiveStats
from hearth.sfu.sources import TokenBucket
from hearth.sfu.speakers import VoiceActivity, select_loudest

numbers_16 = st.integers(0, 0xFFFF)


@given(numbers_16, numbers_16)
def test_sequence_numbers_step_forward_by_less_than_half(last: int, following: int):
    ahead = (following + choose_offset(last, following) - last) % 65536
    assert 0 < ahead < 32768


@given(numbers_16)
def test_sequence_numbers_for_new_viewers_start_low(following: int):
    assert (following + choose_offset(None, following)) % 65536 < 32768


def test_consecutive_packets_need_no_step():
    assert choose_offset(None, 5) == 0
    assert choose_offset(65535, 0) == 0


@given(
    st.lists(
        st.tuples(st.integers(1, 3), numbers_16, st.integers(0, 0xFFFFFFFF)),
        min_size=1,
        max_size=6,
    )
)
def test_sequence_numbers_continue_when_the_source_changes(sources: list[tuple[int, int, int]]):
    numbers, now = SequenceRewriter(90_000), 5_000.0
    out: list[tuple[int, int]] = []
    for item, (_, sequence, timestamp) in enumerate(sources):
        for step in range(4):
            now += 0.033
            out.append(
                numbers.rewrite(item, (sequence + step) % 65536, timestamp + step * 2970, now)
            )
    assert {(b[0] - a[0]) % 65536 for a, b in itertools.pairwise(out)} <= {1}
    assert all(0 < (b[1] - a[1]) % (1 << 32) < 9000 for a, b in itertools.pairwise(out))


def test_missing_packets_are_requested_until_they_arrive():
    arrives = ReceiveStats(7, 90_000, 65_534)
    assert arrives.count(65_534, 0, 0.0)
    assert arrives.count(1, 0, 0.01)
    # Wait for two later packets first, because the missing one may only be late.
    assert arrives.due_nacks(0.01) == [65_535]
    assert arrives.count(2, 0, 0.02)
    assert arrives.due_nacks(0.02) == [0]
    assert arrives.is_missing(65_535)
    assert not arrives.count(65_535, 0, 0.03)
    assert not arrives.is_missing(65_535)
    assert arrives.due_nacks(0.2) == [0]
    assert arrives.due_nacks(0.21) == []
    assert arrives.due_nacks(2.0) == []
    assert not arrives.is_missing(0)


@given(numbers_16, st.lists(st.booleans(), min_size=2, max_size=200))
def test_losses_are_counted(first: int, came: list[bool]):
    arrives = ReceiveStats(7, 90_000, first)
    arrives.count(first, 0, 0.0)
    for number, arrived in enumerate([*came, True], start=1):
        if arrived:
            arrives.count((first + number) % 65536, number * 3000, number / 30)
    report = arrives.report(10.0)
    assert report.lost == came.count(False)
    assert report.highest == first + len(came) + 1
    assert report.fraction == 256 * came.count(False) // (len(came) + 2)


def test_a_large_gap_restarts_the_count():
    arrives = ReceiveStats(7, 90_000, 0)
    arrives.count(0, 0, 0.0)
    arrives.count(20_000, 0, 0.1)
    assert arrives.due_nacks(0.2) == []
    assert arrives.report(0.2).lost == 0


VP8 = bytes.fromhex("90e0ffff0760") + bytes([0, 0, 0]) + b"\x9d\x01\x2a\x00\x05\xd0\x02"


def test_vp8_keyframes_are_recognized():
    peek = parse_vp8(VP8)
    assert peek.keyframe
    assert peek.begins
    assert (peek.picture, peek.level) == (0x7FFF, 7)
    assert (peek.width, peek.height) == (1280, 720)
    assert not parse_vp8(VP8[:6] + b"\x01" + VP8[7:]).keyframe
    assert not parse_vp8(b"\x80" + VP8[1:]).begins


@given(st.integers(0, PICTURE_ID_MODULUS - 1), st.integers(0, TL0_INDEX_MODULUS - 1))
def test_renumbering_changes_only_the_picture_numbers(picture: int, level: int):
    created = renumber_vp8(VP8, parse_vp8(VP8), picture, level)
    peek = parse_vp8(created)
    assert peek.picture == (0x7FFF + picture) % PICTURE_ID_MODULUS
    assert peek.level == (7 + level) % TL0_INDEX_MODULUS
    assert renumber_vp8(created, peek, -picture, -level) == VP8


@given(st.binary(max_size=40))
def test_random_payloads_cause_no_errors(payload: bytes):
    parse_h264(payload)
    peek = parse_vp8(payload)
    assert len(renumber_vp8(payload, peek, 1, 1)) == len(payload)


@pytest.mark.parametrize(
    ("payload", "keyframe"),
    [
        (b"\x67\x42", True),
        (b"\x65\x88", False),
        (b"\x41\x9a", False),
        (b"\x78\x00\x02\x67\x42\x00\x02\x65\x88", True),
        (b"\x78\x00\x02\x41\x9a", False),
        (b"\x7c\x85", False),
        (b"", False),
    ],
)
def test_h264_keyframes_are_recognized_by_their_parameter_sets(payload: bytes, keyframe: bool):
    assert parse_h264(payload).keyframe == keyframe


def ask(ssrc: int, **words: object) -> LayerRequest:
    base = LayerRequest(ssrc, False, 100, 0, (200e3, 700e3, 2500e3), (180, 360, 720), None)
    return base._replace(**words)


def test_small_videos_get_a_low_layer():
    assert ideal_layer(ask(1)) == 2
    assert ideal_layer(ask(1, quality=1)) == 0
    assert ideal_layer(ask(1, quality=50)) == 1
    assert ideal_layer(ask(1, pixels=320 * 180)) == 0
    assert ideal_layer(ask(1, pixels=640 * 360)) == 1
    assert ideal_layer(ask(1, pixels=1920 * 1080)) == 2
    assert ideal_layer(ask(1, pixels=1920 * 1080, quality=10)) == 0


def test_screens_and_then_large_videos_come_first():
    asks = [ask(1, pixels=10_000), ask(2, pixels=900_000), ask(3, screen=True)]
    assert allocate(asks, 0) == {1: 0, 2: 0, 3: 0}
    assert allocate(asks, 1.3e6) == {1: 0, 2: 0, 3: 1}
    assert allocate(asks, 2e6) == {1: 0, 2: 1, 3: 1}
    assert allocate(asks, 50e6) == {1: 0, 2: 2, 3: 2}
    # Keeping a layer needs less bandwidth than switching to it.
    assert allocate([ask(1)], 710e3) == {1: 0}
    assert allocate([ask(1, current_layer=1)], 710e3) == {1: 1}


@given(
    st.lists(
        st.builds(
            ask,
            st.integers(1, 1000),
            screen=st.booleans(),
            quality=st.integers(1, 100),
            pixels=st.integers(0, 3_000_000),
        ),
        max_size=12,
        unique_by=lambda each: each.ssrc,
    ),
    st.floats(0, 3e7),
)
def test_layers_above_the_lowest_stay_within_the_budget(asks: list[LayerRequest], budget: float):
    chosen = allocate(asks, budget)
    assert set(chosen) == {ask.ssrc for ask in asks}
    assert all(chosen[ask.ssrc] <= ideal_layer(ask) for ask in asks)
    cost = sum(ask.bitrates[chosen[ask.ssrc]] for ask in asks)
    assert cost <= max(budget, 200e3 * len(asks))


def test_the_next_budget_allows_a_higher_layer():
    asks = [ask(1, pixels=900_000), ask(2, pixels=10_000), ask(3, screen=True)]
    chosen = allocate(asks, 0)
    budget = next_upgrade_bitrate(asks, chosen)
    assert allocate(asks, budget - 1) == chosen
    assert allocate(asks, budget + 1) != chosen
    best = {ask.ssrc: ideal_layer(ask) for ask in asks}
    assert allocate(asks, 50e6) == best
    assert next_upgrade_bitrate(asks, best) == 0.0


def test_videos_above_the_hard_limit_are_not_sent():
    asks = [ask(1, pixels=10_000), ask(2, pixels=900_000), ask(3, screen=True)]
    assert allocate(asks, 50e6, 450e3) == {1: -1, 2: 0, 3: 0}
    assert allocate(asks, 50e6, 100e3) == {1: -1, 2: -1, 3: -1}
    assert total_bitrate(asks, {1: -1, 2: 0, 3: 1}) == 900e3


@given(st.lists(st.floats(0, 1e8), max_size=20), st.floats(0, 1e9))
def test_bandwidth_is_shared_fairly(wants: list[float], capacity: float):
    given = fair_shares(wants, capacity)
    assert sum(given) <= capacity * 1.000001 + 1
    assert all(0 <= got <= want for got, want in zip(given, wants, strict=True))
    lacking = [got for got, want in zip(given, wants, strict=True) if got < want]
    if lacking:
        # If the bandwidth is too low, all of it is used, and unsatisfied viewers get equal shares.
        assert sum(given) == pytest.approx(capacity)
        assert min(lacking) == pytest.approx(max(given))


def steady(line: BandwidthEstimator, now: float, seconds: int) -> float:
    """Let some seconds pass without packet loss."""
    for _ in range(seconds):
        now += 1
        line.update(now)
    return now


def test_the_estimate_is_at_most_one_and_a_half_times_the_sent_bitrate():
    line = BandwidthEstimator()
    now = steady(line, 0.0, 20)
    assert line.estimate == INITIAL_BITRATE
    line.rate = 3e6
    steady(line, now, 60)
    assert line.estimate == pytest.approx(4.5e6)


@pytest.mark.parametrize("loss", [0.12, 0.3, 0.6, 1.0])
def test_loss_lowers_the_estimate_and_delays_the_next_probe(loss: float):
    line = BandwidthEstimator()
    line.rate = 2e6
    line.on_loss(1, 0.0, 1_000)
    line.update(0.0)
    line.on_loss(1, loss, 5_000)
    assert line.needs_update == (loss > 0.25)
    assert line.update(3.0) < 2e6
    fell = line.estimate
    assert fell == pytest.approx(max(MIN_BITRATE, 2e6 * (1 - (loss if loss > 0.25 else loss / 2))))
    now, waits = 3.0, list[float]()
    for _ in range(4):
        line.rate, line.next_bitrate = fell / 2, 2e6
        began = now
        while line.probe is None:
            now = steady(line, now, 1)
        waits.append(now - began)
        for _ in range(10):
            line.on_nack(1)
        assert line.needs_update
        now += 0.1
        line.update(now)
        # A failed probe does not lower the estimate.
        assert line.probe is None
        assert line.estimate == fell
    assert waits == sorted(waits)
    assert waits[-1] > 2 * waits[0]


def test_a_probe_without_loss_raises_the_estimate():
    line = BandwidthEstimator()
    line.estimate, line.rate, line.next_bitrate = 300e3, 200e3, 800e3
    now = 0.0
    while line.probe is None:
        now = steady(line, now, 1)
    reported = [line.padding(now + number / 10) for number in range(int(PROBE_DURATION_S * 10))]
    assert reported == sorted(reported)
    assert 0 < reported[0] < reported[-1] == line.probe.target - line.rate
    assert line.padding(now + PROBE_DURATION_S) == 0
    now = steady(line, now, 4)
    assert line.probe is None
    assert line.estimate >= 800e3
    # The new bandwidth is in use now, and nothing more is wanted.
    line.rate, line.next_bitrate = 800e3, 0.0
    steady(line, now, 30)
    assert line.probe is None


def test_a_falling_browser_estimate_lowers_the_estimate():
    line = BandwidthEstimator()
    line.rate = 200e3
    line.on_remb(240e3, 1.0)
    assert line.update(1.0) == INITIAL_BITRATE
    line.rate = 2e6
    # The browser's estimate rises slowly. A value below the sent bitrate means nothing.
    line.on_remb(260e3, 2.0)
    assert line.update(2.0) >= INITIAL_BITRATE
    line.on_remb(2.4e6, 2.5)
    line.on_remb(900e3, 3.0)
    assert line.needs_update
    assert line.update(3.0) == 900e3
    # Without losses, the browser's estimate is accepted.
    for now in range(4, 20):
        line.rate = 500e3
        line.on_remb(1.5e6, now)
        line.update(now)
    assert line.estimate == 1.5e6


def reports(
    line: BandwidthEstimator, now: float, seconds: int, parts: Callable[[], float]
) -> float:
    """Report two streams for some seconds: 30 packets a second each, with `parts` as their loss."""
    for _ in range(seconds):
        now += 1
        for ssrc in (1, 2):
            line.on_loss(ssrc, parts(), int(now) * 30)
        line.update(now)
    return now


def test_constant_random_loss_does_not_lower_the_estimate():
    """Lose 5 % on average. Single reports are small, so that some show much higher loss."""
    line, lost = BandwidthEstimator(), random.Random(1)
    line.rate = 2e6
    worst = 0.0

    def parts() -> float:
        nonlocal worst
        part = sum(lost.random() < 0.05 for _ in range(30)) / 30
        worst = max(worst, part)
        return part

    now = reports(line, 0.0, 120, parts)
    assert worst > 0.12
    assert line.estimate == INITIAL_BITRATE
    # After a drop the estimate rises again: the usual requests for lost packets end no probe.
    line.estimate, line.rate, line.next_bitrate = 300e3, 200e3, 800e3
    for _ in range(30):
        line.on_nack(3)
        now = reports(line, now, 1, parts)
    assert line.estimate >= 800e3


def test_requests_for_lost_packets_are_counted_per_second():
    """A few requests between two close checks do not mean hundreds per second."""
    line = BandwidthEstimator()
    line.estimate, line.rate, line.next_bitrate = 300e3, 200e3, 800e3
    line.update(1.0)
    line.on_nack(6)
    line.update(1.01)
    assert line.probe is not None
    line.on_nack(60)
    line.update(1.1)
    assert line.probe is None
    assert line.estimate == 300e3


def test_loss_is_weighted_by_the_packets_of_each_stream():
    """High loss in a small stream does not matter if a large stream loses nothing."""
    line = BandwidthEstimator()
    line.rate = 2e6
    for now in range(1, 20):
        line.on_loss(1, 0.33, now * 10)
        line.on_loss(2, 0.0, now * 200)
        assert line.update(now) >= INITIAL_BITRATE
    for now in range(20, 22):
        line.on_loss(1, 0.33, now * 10)
        line.on_loss(2, 0.33, now * 200)
        line.update(now)
    assert line.estimate < 2e6


def test_a_growing_round_trip_time_lowers_the_estimate():
    line = BandwidthEstimator()
    line.rate = 2e6
    for now, trip in enumerate((0.05, 0.06, 0.5, 0.05, 0.5)):
        line.on_rtt(trip, now)
        assert line.update(now) >= INITIAL_BITRATE
    line.on_rtt(0.6, 6)
    assert line.update(6) == pytest.approx(0.85 * 2e6)


said = st.one_of(
    st.tuples(st.just("on_remb"), st.floats(0, 1e9)),
    st.tuples(st.just("loss"), st.tuples(st.floats(0, 1), st.integers(0, (1 << 32) - 1))),
    st.tuples(st.just("on_rtt"), st.floats(0, 100)),
    st.tuples(st.just("missed"), st.integers(0, 100)),
    st.tuples(st.just("rate"), st.floats(0, 1e8)),
    st.tuples(st.just("next_bitrate"), st.floats(0, 1e9)),
)


@given(st.lists(st.tuples(st.floats(0, 5), said), max_size=60))
def test_the_estimate_stays_within_its_limits(
    reports: list[tuple[float, tuple[str, Any]]],
):
    line, now = BandwidthEstimator(), 0.0
    for passed, (kind, value) in reports:
        now += passed
        if kind == "loss":
            line.on_loss(1, *value)
        elif kind == "missed":
            line.on_nack(int(value))
        elif kind in ("on_remb", "on_rtt"):
            getattr(line, kind)(value, now)
        else:
            setattr(line, kind, value)
        assert MIN_BITRATE <= line.update(now) <= MAX_BITRATE
        assert 0 <= line.padding(now) <= MAX_BITRATE
        # A probe always ends within seconds.
        if line.probe is not None:
            assert line.probe.ends <= now + PROBE_DURATION_S
            assert now - line.probe.began <= PROBE_DURATION_S + 2 + passed


def test_speaking_starts_at_once_and_ends_after_a_pause():
    voice = VoiceActivity()
    assert voice.update(30, 0.0)
    assert voice.speaking
    assert not voice.update(127, 0.2)
    assert voice.update(127, 0.5)
    assert not voice.speaking
    assert not voice.update(100, 0.6)


def test_speakers_are_replaced_only_by_clearly_louder_ones():
    voices = {name: VoiceActivity() for name in "abc"}
    for name, level in (("a", 40), ("b", 41), ("c", 60)):
        voices[name].update(level, 0.0)
    heard = select_loudest(voices.items(), 2, set())
    assert heard == {"a", "b"}
    voices["c"].update(38, 0.05)
    assert select_loudest(voices.items(), 2, heard) == {"a", "b"}
    voices["c"].update(20, 0.1)
    assert "c" in select_loudest(voices.items(), 2, heard)


def test_a_token_bucket_drops_excess_and_refills():
    bucket = TokenBucket(3, 1000)
    assert [bucket.allows(100, 0.0) for _ in range(4)] == [True, True, True, False]
    assert bucket.allows(100, 0.5)
    assert not bucket.allows(2000, 9.0)
