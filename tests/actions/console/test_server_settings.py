"""Changing server settings through the console."""

from hearth.actions.operator.server_settings import ServerSettingsForm, summarize_settings_change
from hearth.config import Config
from hearth.config.stored_settings import EDITABLE_SETTINGS, WRITE_ONLY_SETTINGS
from hearth.server.operator.stored_settings import LiveSettings
from tests.support.actions.app import AppHarness
from tests.support.actions.console import ConsoleClient


async def test_the_log_names_changed_settings_but_no_secret(app: AppHarness) -> None:
    app.coordinator.operator.settings = await LiveSettings.open(Config(), app.coordinator)
    console = await ConsoleClient.open(app)
    values = {"server.name": "Club", "mail.password": "the secret"}
    assert "the secret" not in str(await console.call("change_server_settings", values=values))
    assert app.coordinator.settings.name == "Club"
    newest = (await console.call("read_operator_log"))["entries"][0]
    assert newest["summary"] == 'Change the settings server.name to "Club", mail.password'


def test_the_log_keeps_doubtful_values_out_and_all_names_in() -> None:
    values = {"mail.pasword": "x", "updates.url": "https://a:x@example.org", "mail.port": None}
    summary = summarize_settings_change(ServerSettingsForm(values))
    assert summary == "Change the settings mail.pasword, updates.url, mail.port to its default"
    assert "hidden" not in summarize_settings_change(
        ServerSettingsForm(dict.fromkeys(WRITE_ONLY_SETTINGS, "hidden"))
    )
    long = dict.fromkeys(EDITABLE_SETTINGS[:8], "x" * 200)
    assert (
        summarize_settings_change(ServerSettingsForm(long))
        == f"Change the settings {', '.join(long)}"
    )


async def test_passwords_in_urls_are_not_shown(app: AppHarness) -> None:
    settings = await LiveSettings.open(Config(), app.coordinator)
    url = "https://ann:hunter2@127.0.0.1"
    await settings.change({"updates.url": url, "backups.s3_endpoint": url})
    assert settings.config.updates.url == url
    assert "hunter2" not in repr(settings.show())
