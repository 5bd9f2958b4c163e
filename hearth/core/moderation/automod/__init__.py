"""Automod matching: keywords, patterns, homoglyphs, spam and mentions."""
