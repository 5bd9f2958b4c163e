"""Compatibility entry point: a pre-0.1.0 server starts this module until it is restarted.

That server exchanges pickles of its own classes with the reader, so this version cannot serve it.
"""

import sys

if __name__ == "__main__":
    sys.exit("Hearth was updated while it was running. Restart it, then resume the import.")
