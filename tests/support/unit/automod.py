"""Sample sentences, and AutoMod's verdict on them."""

# ruff: noqa: RUF001

from typing import Any

from hearth.core.moderation.automod.keywords import AutomodMatch, KeywordMatcher
from hearth.core.moderation.automod.models import AutomodRule
from hearth.core.moderation.automod.spam import AutomodPost
from hearth.core.moderation.automod.submission import Submission

NOW_MS = 1_800_000_000_000


def find(text: str, **settings: Any) -> AutomodMatch | None:
    rule = AutomodRule(
        id=1, guild_id=2, creator_id=3, editor_id=3, name="r", trigger_type=1, **settings
    )
    return KeywordMatcher(rule).find(Submission.from_texts(text))


def post(
    text: str, *, author: int = 1, channel: int = 1, at_ms: int = 0, **more: Any
) -> AutomodPost:
    more = {"joined_at_ms": 0, **more}
    return AutomodPost(
        submission=Submission.from_texts(text),
        author_id=author,
        channel_id=channel,
        wall_ms=NOW_MS + at_ms,
        **more,
    )


SENTENCES = [
    "don't pay 1,420.50 for the well-known café", "col·legi i façana", "sık sık gelirim",
    "м'ясо, кто-то ещё", "καλημέρα κόσμε", "कमाल है, हिन्दी में लिखिए।", "আমি বাংলায় গান গাই",
    "தமிழ் மொழி இனிது", "తెలుగు భాష", "മലയാളം നല്ലത്", "සිංහල භාෂාව", "ਪੰਜਾਬੀ ਬੋਲੀ", "مَرْحَبًا بِالعَالَم، ١٢٣",
    'שָׁלוֹם תנ"ך', "ދިވެހި ބަސް", "ሰላም፡ዓለም", "ქართული ენა", "tiếng việt", "ọkọ̀ àti ilé", "བོད་སྐད",
]  # fmt: skip
