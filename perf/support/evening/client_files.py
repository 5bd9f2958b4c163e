"""Lists the files that a browser downloads after an upgrade. A browser test checks the list."""

import re

from hearth.net.rest.static import DIST


def list_upgraded_files() -> list[str]:
    """Return what the service worker requests when the scripts and styles have new names."""
    worker = (DIST / "sw.js").read_text()
    precached = worker[worker.index("={files:") :].partition("translations")[0]
    paths = re.findall(r"/[\w/.-]+", precached)
    # These don't import the main bundle, so they keep their names.
    return [path for path in paths if not re.search(r"\.worklet-|\.woff2$", path)]
