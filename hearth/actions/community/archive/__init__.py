"""The public archive: channels that anyone can read on the web."""
