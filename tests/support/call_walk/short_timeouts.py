"""A prefix for `Server`: gives up on a lost client's sessions after seconds instead of minutes."""

import runpy
import sys

from hearth.net.gateway import connection
from hearth.net.voice import gateway

TIMEOUT_S = 2.0

if __name__ == "__main__":
    connection.RESUME_TIMEOUT_S = TIMEOUT_S  # pyright: ignore[reportPrivateImportUsage]
    gateway.RESUME_TIMEOUT_S = TIMEOUT_S
    sys.argv = sys.argv[sys.argv.index("-m") + 1 :]
    runpy.run_module("hearth", run_name="__main__", alter_sys=True)
