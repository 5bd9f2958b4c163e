"""The work of indexing one message is bounded."""

from msgspec.json import encode

from hearth.core.messages.models import Message
from hearth.core.messages.search.index import MAX_URLS_LENGTH, build_document


def indexed_words(urls: list[str]) -> list[str]:
    embeds = encode([{"type": "rich", "title": "a", "url": url} for url in urls])
    message = Message(id=1, channel_id=2, author_id=3, type=0, content="", embeds=embeds)
    return build_document(message, 4, "bot", pinned=False, replied_to=None).words.split()


def test_long_urls_are_cut_only_if_they_are_too_long_together() -> None:
    url = f"https://a.example/first/{'x' * 1900}/last"
    assert "last" in indexed_words([url])
    words = indexed_words([url] * (MAX_URLS_LENGTH // len(url) + 1))
    assert "first" in words
    assert "last" not in words
