"""Converts shared pages and their versions to and from the export format."""

from collections.abc import Iterator, Mapping, Sequence

from hearth.core.imports.foreign import ForeignPage, ForeignPageVersion, ForeignUser
from hearth.core.messages.models import Message
from hearth.core.messages.pages import MAX_PAGE_VERSIONS, PageVersion


def serialize_page(
    message: Message, versions: Sequence[PageVersion], users: Mapping[int, ForeignUser]
) -> ForeignPage:
    """Return a page with its earlier versions."""
    page = message.page
    assert page is not None
    return ForeignPage(
        roles=list(page.role_ids),
        version_id=page.version_id,
        widened_id=page.widened_id,
        editor=users[message.writer_id],
        editors=[users[id] for id in message.editor_ids],
        versions=[
            ForeignPageVersion(id=each.id, author=users[each.author_id], content=each.content)
            for each in versions
            if each.id != page.version_id
        ],
    )


def page_users(page: ForeignPage) -> Iterator[ForeignUser]:
    """Yield every user that a foreign page references."""
    yield page.editor
    yield from page.editors
    for version in page.versions[-MAX_PAGE_VERSIONS:]:
        yield version.author
