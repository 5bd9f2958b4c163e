"""A guild's issue tracker URL, and the links that it makes in the public archive."""

import msgspec
import pytest

from hearth.core.errors import MISSING_PERMISSIONS
from hearth.core.guilds.forms import GuildPatch
from hearth.core.imports.foreign import ForeignGuild
from hearth.core.imports.sanitize import LossTracker
from hearth.core.imports.structure import convert_guild
from tests.support.actions.app import ANN, BOB, GUILD
from tests.support.actions.archive import PAGES, publish_forum

URL = "https://bugs.test/show?id={number}"


async def set_url(app, url):
    return await app.call("update_guild", ANN, {"issue_url": url}, guild_id=GUILD)


async def test_a_manager_sets_and_clears_the_url(app):
    body = {"issue_url": URL}
    await app.expect_error(MISSING_PERMISSIONS, "update_guild", BOB, body, guild_id=GUILD)
    assert (await set_url(app, URL))["issue_url"] == URL
    assert "issue_url" not in await set_url(app, None)


@pytest.mark.parametrize(
    "url", ["javascript:{number}", "https://a.test/", "https://{number}.test/", URL + "\n"]
)
def test_other_urls_are_refused(url):
    with pytest.raises(msgspec.ValidationError):
        msgspec.convert({"issue_url": url}, GuildPatch)
    imported, *_ = convert_guild(ForeignGuild(id=1, name="Kiln", issue_url=url), 2, LossTracker())
    assert imported.issue_url is None


async def test_the_archive_links_only_a_messages_own_text(app):
    site = await publish_forum(app)
    await set_url(app, URL)
    post = await site.post()
    id = await site.send(post, content="See #12", embeds=[{"description": "#34"}])
    await site.send(post, message_reference={"type": 1, "message_id": id, "channel_id": post})
    html = await PAGES.post(await site.page(post), 0)
    assert html.count("bugs.test") == html.count('href="https://bugs.test/show?id=12"') == 1
