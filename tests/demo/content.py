# ruff: noqa: RUF001
"""The names and texts of the demo community. They are untidy on purpose.

All accounts are animals. A `$name` in a text stands for the mention of a user, role or channel,
or for a custom emoji.
"""

COMMUNITY = "Night Owls"
OWNER = "owl"
MEMBER = "otter"
BOT = "Watchdog"

DISPLAY_NAMES = {
    OWNER: "Owl",
    MEMBER: "Otter 🦦",
    "fox": "Рыжая Лиса",
    "lobster": "Işıltılı Istakoz",
    "elephant": "छोटा हाथी",
    "tiger": "호랑이",
    "panda": "小熊猫",
    "falcon": "الصقر السريع",
    "hedgehog": "Hérisson",
    "wombat": "Wombat Who Would Not Stop Typing",
    "snake_case_": "*snake*_case_",
    "sea.otter": "Otter 🦦",
    "mole": None,
}

ACTIVITIES = {
    "fox": ("online", {"type": 0, "name": "Chess"}),
    "tiger": ("dnd", {"type": 4, "name": "Custom Status", "state": "마감 중 🔥"}),
    "hedgehog": ("idle", {"type": 2, "name": "rain sounds"}),
    "falcon": ("online", {"type": 3, "name": "the finals"}),
    "wombat": ("online", {"type": 5, "name": "a typing contest that never seems to end"}),
    BOT: ("online", {"type": 3, "name": "4 game servers"}),
}
"""The status and the activity of those who are online."""

ROLES = {
    "Moderators": (0xE0793B, (OWNER, "fox")),
    "Regulars": (0x5FA8A0, (MEMBER, "tiger", "hedgehog", "wombat")),
    "🎨 Artists": (0xC77DFF, ("panda", "lobster")),
    "Almost black": (0x111111, ("mole",)),
    "Almost white": (0xFAFAFA, ("falcon",)),
    "Survived the great server outage of last winter": (0, (MEMBER, "elephant")),
    **{f"Level {level}": (0, ("wombat",)) for level in range(24, 0, -1)},
}
"""The color and the members of each role, from the top."""

TEXT, VOICE, CATEGORY, ANNOUNCEMENT, STAGE, FORUM = 0, 2, 4, 5, 13, 15

CHANNELS = {
    "Hangout": {
        "general": TEXT,
        "announcements": ANNOUNCEMENT,
        "photos": TEXT,
        "alerts": TEXT,
        "formatting": TEXT,
        "help": FORUM,
    },
    "Voice": {"Lobby": VOICE, "🎮 Game night": VOICE, "Town hall": STAGE},
    "🌍 Languages": dict.fromkeys(
        ("русский", "türkçe", "हिन्दी", "한국어", "中文", "العربية"), TEXT
    ),
    "Back room": dict.fromkeys(("staff", "horror", "things-we-said-we-would-do-someday"), TEXT),
    "Archive": {f"season-{number}": TEXT for number in range(1, 43)},
}

TOPIC = "Game night is on **Friday**. Photos go to $photos. Rules: https://example.org/rules $moon"

LANGUAGES = {
    "русский": ("fox", "Кто сегодня **играет**? Ещё есть _два_ места, $otter"),
    "türkçe": ("lobster", "İyi akşamlar! Bu akşam **kim** oynuyor, $otter?"),
    "हिन्दी": ("elephant", "आज रात **कौन** खेल रहा है? $otter"),
    "한국어": ("tiger", "오늘 밤 **게임을** 할 사람? $otter"),
    "中文": ("panda", "今晚**谁**来玩？规则在 https://example.org/规则 。$otter"),
    "العربية": ("falcon", "من سيلعب **الليلة** عند 20:00؟ $otter"),
}

SMALL_TALK = (
    "anyone up for a round?",
    "gg",
    "brb, dinner",
    "That last match was **so** close",
    "😂😂😂",
    "The patch notes are out: https://example.org/patch_notes_(beta)",
    "I can't tonight, but save me a seat for next week",
    "Доброе утро!",
    "오늘도 수고했어요",
    "晚安",
    "||the butler did it||",
)

EVENING = (
    ("fox", "$Regulars game night starts $soon. Who's in?"),
    (MEMBER, "Me! I practiced all week $moon"),
    ("tiger", "저도요! Five minutes late, as always"),
    (OWNER, "The plan:\n1. Warm up in $Lobby\n2. Two rounds of **co-op**\n3. ||A surprise boss||"),
    ("hedgehog", "Back from the lake, $owl. The rest is in $photos"),
    ("wombat", "That sunset deserves a thread"),
)

TECHNICAL = (
    "| Glaze | Cone | Firing time | Result | Notes |\n|---|:-:|--:|---|---|\n"
    "| **Celadon** | 10 | 11 h | ||cracked|| | See #1234 |\n"
    "| Tenmoku | 9 | 9.5 h | glossy | `hold|cool` |\n| 志野 | 10 | 14 h |",
    "- [x] Load the kiln\n- [ ] Fire it\n  - [ ] Watch the cones",
    "A pot shrinks by $`s = 1 - \\sqrt[3]{V_1 / V_0}`$.\n"
    "```math\nQ = \\int_0^t \\frac{k A \\, \\Delta T}{d_0 + d_1} \\, dt\n```",
    "```\n" + "kiln.controller.schedule: the temperature rose faster than planned\n" * 24 + "```",
)
"""A table, tasks, math and folded code. Benchmarks would take `{word}` for a placeholder."""

FORMATTING = (
    "# Heading\n## Smaller\n-# Subtext\n**bold** *italic* __underline__ ~~gone~~ `code`",
    "> A quote\n\n3. third\n4. fourth\n  - nested\n\nsnake_case_name, 2 * 3 * 4, ¯\\_(ツ)_/¯",
    "```py\ndef roll(sides: int = 20) -> int:\n    return random.randint(1, sides)\n```",
    "[The rules](https://example.org/rules) and <https://example.org/no-preview>",
    "$moon 👩🏽‍🚀 🏳️‍🌈",
    *(text.replace("$", "$$") for text in TECHNICAL),
    "A" * 300,
    "<b>HTML stays text</b> & so does <script>alert(1)</script>",
)

MARKUP = "**bold** $moon :warning: $otter $Moderators $general $soon [link](https://example.org)"

OTHER_COMMUNITIES = (
    "Board Game Burrow",
    "Книжный клуб",
    "Sourdough Support Group",
    "🚲 Sunday Riders",
    "등산 모임",
    "Retro Repair",
    "The Very Long Campaign (Tuesdays and Thursdays)",
    "Allotment",
    "摄影俱乐部",
    "Speedrun Snails",
    "Choir",
    "Balkon Bahçesi",
    "Homelab Hamsters",
    "نادي الشطرنج",
    "Family",
    "Pixel Pond",
    "Knitting After Dark",
    "Class of '19",
    "Stargazers",
)
"""The further communities of the busy account."""

TRAITS = "brave calm clever cozy early fuzzy gentle grumpy hungry lucky quiet shy sly swift tiny"
ANIMALS = (
    "badger beaver bison crane ferret gecko heron ibex koala lemur "
    "lynx marten moose newt puffin raven seal tapir walrus yak"
)
"""Each pair of a trait and an animal names one of the busy account's acquaintances."""
