"""The server's identity in emails, invite previews and the config file."""

from pathlib import Path

import pytest

from hearth.config.sections import ServerConfig
from hearth.core.i18n.negotiation import get_translations
from hearth.core.notifications.email.templates import brand_email, render_email
from hearth.core.operator.identity import ServerIdentity
from hearth.net.rest.invite_preview import load_preview
from hearth.server.operator.identity import build_identity
from tests.support.actions.app import ANN, TEXT, AppHarness
from tests.support.samples.images import still

TEXTS = get_translations("en")


async def test_previews_are_rate_limited_by_address(app: AppHarness) -> None:
    code = (await app.call("create_channel_invite", ANN, {}, channel_id=TEXT))["code"]
    titles = [(await load_preview(app.leader, code, "a", TEXTS)).title for _ in range(51)]
    assert titles[-2:] == ["Join Den", "Hearth"]
    for leader in app.leaders:
        assert (await load_preview(leader, code, "b", TEXTS)).title == "Join Den"


def test_emails_have_the_name_icon_and_links() -> None:
    identity = ServerIdentity(name="<Club>", icon="1", terms_url='https://club.test/"')
    email = brand_email(
        render_email("a@club.test", "Hi", ["</body>"]), identity, "https://chat.test", TEXTS
    )
    assert email.text.endswith('Terms of use: https://club.test/"\n')
    for part in ("&lt;Club&gt;", "https://chat.test/icon-192.png?v=1", 'club.test/&quot;"'):
        assert email.html.count(part) == 1


def test_an_unusable_icon_file_is_reported(
    tmp_path: Path, caplog: pytest.LogCaptureFixture
) -> None:
    (tmp_path / "good").write_bytes(still())
    (tmp_path / "text").write_text("<svg/>")
    icons = [build_identity(ServerConfig(icon=tmp_path / n)).icon for n in ("good", "text", "none")]
    assert [*map(bool, icons)] == [True, False, False]
    assert caplog.text.count("server.icon ignored") == 2
