"""The name, icon and legal links that a server presents to its users."""

from msgspec import Struct

from hearth.core.i18n.texts import Translations


class ServerIdentity(Struct, frozen=True, gc=False, kw_only=True):
    """A server's public identity. `icon` is a hash of the operator's image, if there is one."""

    name: str = "Hearth"
    icon: str | None = None
    privacy_url: str | None = None
    terms_url: str | None = None
    legal_notice_url: str | None = None

    def icon_url(self, path: str = "/icon-192.png") -> str:
        """Return an icon's path with a version, so that no cache keeps an earlier image."""
        return f"{path}?v={self.icon}" if self.icon else path

    def legal_links(self, texts: Translations) -> list[tuple[str, str]]:
        """Return the label and URL of each link that is set."""
        links = (
            (texts.privacy, self.privacy_url),
            (texts.terms, self.terms_url),
            (texts.legal_notice, self.legal_notice_url),
        )
        return [(label, url) for label, url in links if url]
