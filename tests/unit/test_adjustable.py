"""The settings of the console, and the figures behind its graphs."""

from pathlib import Path
from typing import Any

import pytest
from msgspec.structs import replace

from hearth.commands.stored_settings import with_console
from hearth.config import Config, load
from hearth.config.adjustable import (
    ADJUSTABLE,
    SECRETS,
    field_of,
    fixed_in,
    redirected,
    value_of,
    with_stored,
)
from hearth.config.load import SECRET
from hearth.config.sections import Source
from hearth.core.figures import SLOTS, History
from hearth.core.models.maintenance import Figures

MAIL = {"mail.server": "smtp.example.org", "mail.sender": "a@example.org", "mail.password": "x"}

MINUTE = Figures(
    online=1, messages=2, in_voice=0, busy_permille=10, memory_bytes=5, free_bytes=9, lag_ms=1
)


def test_the_console_chooses_no_file_no_signing_key_and_not_its_own_door() -> None:
    assert [name for name in ADJUSTABLE if Path.__name__ in str(field_of(name).type)] == []
    closed = {"updates.public_key", "console.enabled", "outside.allowed_hosts", "outside.proxy"}
    assert not closed & {*ADJUSTABLE}
    # These two are hidden in errors only because people paste secrets into them by mistake.
    shown = {"updates.url", "backups.public_keys"}
    assert {".".join(each) for each in SECRET} & {*ADJUSTABLE} - shown == {*SECRETS}


@pytest.mark.parametrize("junk", [{}, [[]], [None], -1, 1e300, "x" * 2000, ["a"] * 999, "\0", True])
def test_no_stored_value_raises_an_error(junk: Any) -> None:
    config, faults = with_stored(Config(), dict.fromkeys([*ADJUSTABLE, "gone.key"], junk))
    assert len(faults) > len(ADJUSTABLE) / 2
    assert all(value_of(config, name) == value_of(Config(), name) for name in faults)


def test_a_setting_that_lacks_its_partner_is_left_out() -> None:
    stored = MAIL | {"mail.sender": "no address", "backups.place": "/b", "server.name": "Club"}
    config, faults = with_stored(Config(), stored)
    assert (config.mail.server, config.backups.place, config.server.name) == (None, None, "Club")
    assert {*faults} == {"mail.sender", "backups.public_keys"}


def test_a_secret_of_the_file_fixes_the_place_that_gets_it() -> None:
    base = load(None, {"HEARTH_MAIL_PASSWORD": "of the file"})
    base = replace(base, source=Source(None, frozenset({"mail.password"})))
    assert with_stored(base, MAIL | {"mail.text": False})[0].mail == replace(base.mail, text=False)
    assert "mail.server" in fixed_in(base)


def test_a_stored_secret_does_not_follow_to_another_place() -> None:
    before = with_stored(Config(), MAIL)[0]
    for change, named, expected in (
        ({"mail.server": "other.example.org"}, (), ["mail.password"]),
        ({"mail.tls": "none"}, (), ["mail.password"]),
        ({"mail.server": "other.example.org"}, ("mail.password",), []),
        ({"mail.sender": "b@example.org"}, (), []),
    ):
        assert redirected(before, with_stored(Config(), MAIL | change)[0], named) == expected


def test_a_command_that_reads_them_creates_no_database(tmp_path: Path) -> None:
    (tmp_path / "key").write_bytes(bytes(32))
    config = load(None, {}, {"server.data": str(tmp_path)})
    assert with_console(config) == config
    assert [each.name for each in tmp_path.iterdir()] == ["key"]


def test_figures_of_many_weeks_take_bounded_space() -> None:
    history, end = History(), 40 * 86_400
    for wall in (*range(30, end - 3600, 540), *range(end - 3570, end, 60)):
        history.add(MINUTE, wall)
    assert len(history.rows) == sum(SLOTS.values())
    assert [len(history.of(step_s, end - 1)) for step_s in SLOTS] == [*SLOTS.values()]


def test_minutes_join_their_period_and_gaps_stay() -> None:
    history = History()
    history.add(MINUTE, 6030)
    history.add(replace(MINUTE, online=7, free_bytes=3), 6210)
    assert [each.at_s for each in history.of(60, 6300)] == [6000, 6180]
    (both,) = history.of(600, 6300)
    assert (both.minutes, both.online, both.messages, both.free_bytes) == (2, 7, 4, 3)
    assert history.of(60, 6300 + 3600) == history.of(60, 5000) == []
