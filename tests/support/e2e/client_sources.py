"""Lists the web client's settings and console pages from its source."""

import re

from tests.support.paths import ROOT

SOURCE = ROOT / "hearth/web/src"
SHARED_PAGES = (SOURCE / "parts/shell/settingsPages.ts").read_text()
USER_PAGES = re.findall(r'userPage\("(\w+)"', SHARED_PAGES)
GUILD_PAGES = re.findall(r'^  (\w+): \["\w+", ', SHARED_PAGES, re.MULTILINE)
CONSOLE_PAGES = re.findall(r'\bname: "(\w+)"', (SOURCE / "views/console/pages.ts").read_text())
SETTINGS_PATHS = [
    *(f"/settings/{page}" for page in USER_PAGES),
    *(f"/settings/guild/{{guild}}/{page}" for page in GUILD_PAGES),
    *(f"/console/{page}" for page in CONSOLE_PAGES),
]
