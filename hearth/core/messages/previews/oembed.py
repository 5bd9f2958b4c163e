"""The oEmbed endpoints of sites that often show servers a consent form, an error or no tags."""

import re
from urllib.parse import urlencode

ENDPOINTS = {
    r"youtu\.be/.|youtube\.com/(watch|shorts/|live/|playlist)": "https://www.youtube.com/oembed",
    r"vimeo\.com/\d": "https://vimeo.com/api/oembed.json",
    r"reddit\.com/r/\w+/comments/": "https://www.reddit.com/oembed",
    r"tiktok\.com/@": "https://www.tiktok.com/oembed",
    r"(twitter|x)\.com/\w+/status/": "https://publish.twitter.com/oembed",
    r"open\.spotify\.com/.": "https://open.spotify.com/oembed",
}


def known_oembed_url(url: str) -> str:
    """Return the URL that describes a page of a known site, or an empty string."""
    for pattern, endpoint in ENDPOINTS.items():
        if re.match(rf"https?://(\w+\.)?({pattern})", url, re.IGNORECASE):
            return f"{endpoint}?{urlencode({'url': url, 'format': 'json'})}"
    return ""
