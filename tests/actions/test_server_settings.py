"""Settings of the server, through the door of the console."""

from hearth.actions.operator.server_settings import SettingsChange, change_summary
from hearth.config import Config
from hearth.config.adjustable import ADJUSTABLE, SECRETS
from hearth.server.stored_settings import LiveSettings
from tests.actions.console import Console
from tests.actions.house import House


async def test_the_log_names_changed_settings_but_no_secret(house: House) -> None:
    house.owner.server_settings = await LiveSettings.open(Config(), house.owner)
    console = await Console.open(house)
    values = {"server.name": "Club", "mail.password": "the secret"}
    assert "the secret" not in str(await console.call("change_server_settings", values=values))
    assert house.owner.settings.name == "Club"
    newest = (await console.call("read_operator_log"))["entries"][0]
    assert newest["summary"] == 'Change the settings server.name to "Club", mail.password'


def test_the_log_keeps_doubtful_values_out_and_all_names_in() -> None:
    values = {"mail.pasword": "x", "updates.url": "https://a:x@example.org", "mail.port": None}
    summary = change_summary(SettingsChange(values))
    assert summary == "Change the settings mail.pasword, updates.url, mail.port to its default"
    assert "hidden" not in change_summary(SettingsChange(dict.fromkeys(SECRETS, "hidden")))
    long = dict.fromkeys(ADJUSTABLE[:8], "x" * 200)
    assert change_summary(SettingsChange(long)) == f"Change the settings {', '.join(long)}"
