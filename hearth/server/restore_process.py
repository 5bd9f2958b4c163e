"""Compatibility entry point: a pre-0.1.0 server starts this module until it is restarted."""

from hearth.server.backups.restore_process import main

if __name__ == "__main__":
    main()
