"""The `wide` benchmark opens each of the web client's pages, panels and dialogs."""

from perf.support.wide.web.screens import LEFT_OUT, SCREENS, list_declared
from tests.support.e2e.client_sources import CONSOLE_PAGES, GUILD_PAGES, USER_PAGES


def test_each_dialog_and_panel_is_measured_or_left_out() -> None:
    measured = {" ".join(name.split()[:2]) for name in SCREENS}
    measured = {name for name in measured if name.startswith(("dialog ", "panel "))}
    assert measured | set(LEFT_OUT) == list_declared()
    assert not measured & set(LEFT_OUT)


def test_the_pages_are_found_in_the_source() -> None:
    assert min(len(USER_PAGES), len(GUILD_PAGES), len(CONSOLE_PAGES)) > 10
