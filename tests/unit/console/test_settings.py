"""The console's settings, and the statistics behind its charts."""

from pathlib import Path
from typing import Any

import pytest
from msgspec.structs import replace

from hearth.commands.admin.stored_settings import load_stored_settings
from hearth.config import Config, load
from hearth.config.load import SECRET_SETTINGS
from hearth.config.sections import ConfigSource
from hearth.config.stored_settings import (
    EDITABLE_SETTINGS,
    WRITE_ONLY_SETTINGS,
    apply_stored,
    find_redirected_secrets,
    get_locked_settings,
    get_setting,
    get_setting_field,
)
from hearth.core.operator.maintenance import StatisticsSample
from hearth.core.operator.statistics import SLOT_COUNTS, StatisticsHistory

MAIL = {"mail.server": "smtp.example.org", "mail.sender": "a@example.org", "mail.password": "x"}

MINUTE = StatisticsSample(
    online=1, messages=2, in_voice=0, busy_permille=10, memory_bytes=5, free_bytes=9, lag_ms=1
)


def test_the_console_chooses_no_file_no_signing_key_and_not_its_own_listener() -> None:
    assert [
        name for name in EDITABLE_SETTINGS if Path.__name__ in str(get_setting_field(name).type)
    ] == []
    closed = {"updates.public_key", "console.enabled", "outside.allowed_hosts", "outside.proxy"}
    assert not closed & {*EDITABLE_SETTINGS}
    # These two are hidden in errors only because users paste secrets into them by mistake.
    shown = {"updates.url", "backups.public_keys"}
    assert {".".join(item) for item in SECRET_SETTINGS} & {*EDITABLE_SETTINGS} - shown == {
        *WRITE_ONLY_SETTINGS
    }


@pytest.mark.parametrize("junk", [{}, [[]], [None], -1, 1e300, "x" * 2000, ["a"] * 999, "\0", True])
def test_no_stored_value_raises_an_error(junk: Any) -> None:
    config, faults = apply_stored(Config(), dict.fromkeys([*EDITABLE_SETTINGS, "gone.key"], junk))
    assert len(faults) > len(EDITABLE_SETTINGS) / 2
    assert all(get_setting(config, name) == get_setting(Config(), name) for name in faults)


def test_a_setting_that_lacks_its_partner_is_left_out() -> None:
    stored = MAIL | {"mail.sender": "no address", "backups.place": "/b", "server.name": "Club"}
    config, faults = apply_stored(Config(), stored)
    assert (config.mail.server, config.backups.place, config.server.name) == (None, None, "Club")
    assert {*faults} == {"mail.sender", "backups.public_keys"}


def test_a_secret_of_the_file_fixes_the_destination_that_gets_it() -> None:
    base = load(None, {"HEARTH_MAIL_PASSWORD": "of the file"})
    base = replace(base, source=ConfigSource(None, frozenset({"mail.password"})))
    assert apply_stored(base, MAIL | {"mail.text": False})[0].mail == replace(base.mail, text=False)
    assert "mail.server" in get_locked_settings(base)


def test_a_stored_secret_does_not_follow_to_another_destination() -> None:
    before = apply_stored(Config(), MAIL)[0]
    for change, named, expected in (
        ({"mail.server": "other.example.org"}, (), ["mail.password"]),
        ({"mail.tls": "none"}, (), ["mail.password"]),
        ({"mail.server": "other.example.org"}, ("mail.password",), []),
        ({"mail.sender": "b@example.org"}, (), []),
    ):
        assert (
            find_redirected_secrets(before, apply_stored(Config(), MAIL | change)[0], named)
            == expected
        )


def test_a_command_that_reads_them_creates_no_database(tmp_path: Path) -> None:
    (tmp_path / "key").write_bytes(bytes(32))
    config = load(None, {}, {"server.data": str(tmp_path)})
    assert load_stored_settings(config) == config
    assert [path.name for path in tmp_path.iterdir()] == ["key"]


def test_statistics_of_many_weeks_take_bounded_space() -> None:
    history, end = StatisticsHistory(), 40 * 86_400
    for wall in (*range(30, end - 3600, 540), *range(end - 3570, end, 60)):
        history.add(MINUTE, wall)
    assert len(history.rows) == sum(SLOT_COUNTS.values())
    assert [len(history.series(step_s, end - 1)) for step_s in SLOT_COUNTS] == [
        *SLOT_COUNTS.values()
    ]


def test_minutes_join_their_period_and_gaps_stay() -> None:
    history = StatisticsHistory()
    history.add(MINUTE, 6030)
    history.add(replace(MINUTE, online=7, free_bytes=3), 6210)
    assert [item.at_s for item in history.series(60, 6300)] == [6000, 6180]
    (both,) = history.series(600, 6300)
    assert (both.minutes, both.online, both.messages, both.free_bytes) == (2, 7, 4, 3)
    assert history.series(60, 6300 + 3600) == history.series(60, 5000) == []
