"""Retention values, grace periods, and messages that lose their files."""

from itertools import product

import msgspec
import pytest
from msgspec.structs import astuple, replace

from hearth.core.errors import ApiError
from hearth.core.ids import first_id
from hearth.core.messages.files.attachments import Attachment
from hearth.core.messages.models import Message
from hearth.core.moderation.retention.files import expired_files, without_files
from hearth.core.moderation.retention.forms import ServerRetentionForm
from hearth.core.moderation.retention.models import (
    GRACE_MS,
    RetentionLimits,
    RetentionRule,
    compute_cutoffs,
)
from hearth.core.serialization import decode, encode

NOW_MS = 1_800_000_000_000
FILE = Attachment(id=first_id(NOW_MS), filename="a.png", size=1, blob=b"a")
MESSAGE = Message(id=1, channel_id=2, author_id=3, type=0, content="", attachments=(FILE,))


@pytest.mark.parametrize("field", ["message_days", "file_days", "audit_log_days"])
def test_ambiguous_values_are_rejected(field: str) -> None:
    for value in (0, -1, "1m", "30d", "", "90.000", 90.0, 30.5, True, False, 86_400, [30]):
        body = {"message_days": None, "file_days": None, field: value}
        with pytest.raises(ApiError) as caught:
            decode(ServerRetentionForm, encode(body))
        assert field in str(caught.value.extra), value


def test_no_sequence_of_edits_skips_the_grace_period() -> None:
    flags = [*product((False, True), repeat=2)]
    choices = [
        RetentionLimits(message_days=messages, file_days=files, keep_pins=pins, include_dms=dms)
        for messages, files, (pins, dms) in product((None, 1, 9), (None, 5), flags)
    ]

    def cutoffs(rule: RetentionRule) -> list[int]:
        each = (compute_cutoffs([rule], NOW_MS, pinned=pin, is_dm=dm) for pin, dm in flags)
        return [cutoff for item in each for cutoff in astuple(item)]

    rules = {item: RetentionRule(target_id=0, limits=item, clock_ms=NOW_MS) for item in choices}
    full = {limits: cutoffs(rule) for limits, rule in rules.items()}
    for first, second, third in product(choices, repeat=3):
        rule = rules[first].with_limits(second, 1).advance(GRACE_MS // 2, NOW_MS)
        rule = rule.with_limits(third, 2)
        later = cutoffs(rule.advance(GRACE_MS - 1, NOW_MS))
        for i, cutoff in enumerate(cutoffs(rule)):
            assert cutoff <= min(full[first][i], full[third][i])
            assert later[i] <= max(full[first][i], full[second][i])
        assert rule.advance(GRACE_MS, NOW_MS).enforced == third


def test_a_repeated_field_is_rejected() -> None:
    with pytest.raises(ApiError):
        decode(ServerRetentionForm, b'{"message_days":365,"message_days":1,"file_days":null}')


def test_a_misspelled_field_is_rejected() -> None:
    with pytest.raises(ApiError) as caught:
        decode(ServerRetentionForm, b'{"message_days":9,"file_days":null,"keep_pin":false}')
    assert "keep_pins" in str(caught.value.extra)


def test_the_clock_follows_a_correction_but_not_an_unset_clock() -> None:
    corrected = RetentionRule(target_id=0, clock_ms=2 * NOW_MS).advance(1, NOW_MS)
    assert corrected.clock_ms == corrected.advance(1, 0).clock_ms == NOW_MS


def test_a_file_from_a_recent_edit_stays() -> None:
    assert expired_files(MESSAGE, FILE.id) == [FILE]
    assert expired_files(replace(MESSAGE, edited_at_ms=NOW_MS), FILE.id) == []


def test_components_and_previews_keep_no_reference_to_an_expired_file() -> None:
    media, text = {"url": f"attachment://{FILE.id}"}, {"type": 10, "content": "stays"}
    external = {"media": {"url": "https://example.com/a.png"}}
    components = [
        {"type": 17, "components": [{"type": 13, "file": media}]},
        {"type": 9, "components": [text], "accessory": {"type": 11, "media": media}},
        {"type": 12, "items": [{"media": media}, external]},
    ]
    embeds = encode([{"type": "image", "thumbnail": media}])
    after = without_files(replace(MESSAGE, components=encode(components), embeds=embeds), [FILE])
    assert msgspec.json.decode(after.components or b"") == [text, {"type": 12, "items": [external]}]
    assert (after.content, after.embeds, after.attachments) == ("", None, ())


def test_a_rule_saved_before_the_clock_was_set_starts_over() -> None:
    rule = RetentionRule(target_id=0, clock_ms=60_000).advance(1, NOW_MS)
    assert (rule.clock_ms, rule.wait_ms) == (NOW_MS, GRACE_MS)
