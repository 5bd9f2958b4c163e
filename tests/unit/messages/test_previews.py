"""Previews of links in the stored form of a message."""

from msgspec.structs import replace

from hearth.core.messages.embeds import MAX_EMBEDS, EmbedObject
from hearth.core.messages.models import MessageFlag
from hearth.core.messages.previews.embeds import (
    LinkPreview,
    keep_previews,
    missing_previews,
    uploaded_files,
    with_previews,
)
from hearth.core.serialization import encode
from tests.support.unit.records import FILES, PREVIEWED

LINK = "https://a.example/"


def test_a_stored_preview_belongs_to_its_link():
    assert missing_previews(PREVIEWED) == []
    assert list(uploaded_files(PREVIEWED)) == []
    assert keep_previews(PREVIEWED, replace(PREVIEWED, content=f"see {LINK}")).embeds is not None
    for change in ({"content": "no link"}, {"flags": MessageFlag.SUPPRESS_EMBEDS}):
        after = keep_previews(PREVIEWED, replace(PREVIEWED, **change))
        assert (after.embeds, after.attachments) == (None, ())


def test_previews_leave_room_for_the_embeds_of_bots():
    own = encode([EmbedObject(title=str(i)) for i in range(MAX_EMBEDS)])
    full = replace(PREVIEWED, embeds=own, attachments=FILES.attachments)
    assert missing_previews(full) == []
    assert with_previews(full, [LinkPreview(EmbedObject(type="link", url=LINK))]) == full
    assert keep_previews(PREVIEWED, full).embeds == own
    assert list(uploaded_files(full)) == list(FILES.attachments)
