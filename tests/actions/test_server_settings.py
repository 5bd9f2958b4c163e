"""Settings of the server, through the door of the console."""

from hearth.config import Config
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
    assert newest["summary"] == "Change the settings server.name, mail.password"
