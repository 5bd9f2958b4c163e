"""Sample message records."""

from msgspec import structs

from hearth.core.messages.files.attachments import Attachment
from hearth.core.messages.models import Message, MessageReference

PLAIN = Message(id=1, channel_id=2, author_id=3, type=0, content="hello")
FULL = Message(
    id=1_310_000_000_000_000_001,
    channel_id=1_300_000_000_000_000_002,
    author_id=1_200_000_000_000_000_003,
    type=19,
    content="Grüße, 世界 🔥\n<@1200000000000000003>\x00",
    flags=4100,
    edited_at_ms=1_764_000_000_123,
    tts=True,
    mention_everyone=True,
    mentions=(1_200_000_000_000_000_003, (1 << 63) - 1),
    mention_roles=(1_300_000_000_000_000_004,),
    embeds=b'[{"title":"a"}]',
    reference=MessageReference(5, 6, 7, 0),
)

FILES = structs.replace(
    FULL,
    attachments=(
        Attachment(id=8, filename="a.txt", size=0, blob=b"\x00\xff"),
        Attachment(
            id=(1 << 63) - 1,
            filename="SPOILER_b.png",
            size=1 << 40,
            blob=bytes(range(32)),
            content_type="image/png",
            width=4096,
            height=1,
            placeholder="3/cJRJqAh3dgdndXiYZxoAj4eA==",
            description="ein Bär",
            title="b",
        ),
    ),
)

PREVIEWED = structs.replace(
    PLAIN,
    content="https://a.example/",
    embeds=b'[{"type":"link","title":"A","url":"https://a.example/","color":1,"thumbnail":'
    b'{"url":"attachment://8"},"provider":{"name":"B"}}]',
    attachments=FILES.attachments[:1],
)
