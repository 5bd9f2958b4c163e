"""The checks of automod: keywords, patterns, look-alike letters, spam and mentions."""
