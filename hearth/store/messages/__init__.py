"""The message log on LMDB. Start with `log.py`."""
