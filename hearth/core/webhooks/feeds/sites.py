"""Where popular sites keep the feeds that their pages don't link to, and what those lack."""

import re
from collections.abc import Sequence
from itertools import pairwise
from typing import Literal
from urllib.parse import SplitResult, parse_qsl, urlencode, urlsplit

from hearth.core.webhooks.feeds.models import FeedProblem

Site = Literal["youtube", "reddit", "github", "steam"]

PLAYLIST_FEED_LENGTH = 15
"""YouTube's feed of a playlist has only this many videos, from the playlist's top."""

_HOSTS: dict[Site, str] = {
    "youtube": r"((www|m|music)\.)?youtube\.com|youtu\.be",
    "reddit": r"(\w+\.)?reddit\.com",
    "github": r"(www\.)?github\.com",
    "steam": r"store\.steampowered\.com|(www\.)?steamcommunity\.com|s\.team",
}

_YOUTUBE = "https://www.youtube.com"
_YOUTUBE_FEED = "/feeds/videos.xml"
_PERSONAL_PLAYLIST = re.compile(r"WL|LL|LM|RD(?!CLAK).*")
"""Watch later, likes and mixes differ for each viewer."""

_REDDIT_PARAMETERS = ("t", "q", "sort", "restrict_sr", "feed", "user")
"""These select posts or log in. The other parameters track who has shared a link."""

_GITHUB_FEED = re.compile(r"\.atom$|^/[^/]+/[^/]+/(raw|releases/(latest/)?download)/")
"""GitHub's own feeds, and files, which can be a project's."""
_GITHUB_WITHOUT_FEED = re.compile(r"/[^/]+/[^/]+/(issues|pulls?|actions|projects)(/|$)")

_DOMAIN = r"[\w-]+(?:\.[\w-]+)+"
_SHORTHANDS = {
    rf"(?:@|acct:)?([\w.-]+)@({_DOMAIN})": r"https://\2/@\1",
    r"/?((?:r|u|user)/[\w+-]+)/?": r"https://www.reddit.com/\1",
    r"git@github\.com:(.+)": r"https://github.com/\1",
}
_REMOTE_ACCOUNT = re.compile(rf"(?:/web|/deck)?/@([\w.-]+)@({_DOMAIN})(?:/\d*)?")
"""How one Mastodon server shows an account of another. Only the latter has its feed."""


def find_site(url: str) -> Site | None:
    """Return the site of a valid URL, if it is one with rules here."""
    host = urlsplit(url).hostname or ""
    return next((site for site, hosts in _HOSTS.items() if re.fullmatch(hosts, host)), None)


def expand_shorthand(text: str) -> str:
    """Return the URL for a name such as "r/pottery" or "@name@host", and other text unchanged."""
    for pattern, template in _SHORTHANDS.items():
        if match := re.fullmatch(pattern, text):
            return match.expand(template)
    return text


def rewrite_for_site(url: str) -> str:
    """Return the feed of a valid URL if it can be derived, or else the page to look at."""
    parts = urlsplit(url)
    if parts.username:
        return url
    match find_site(url):
        case "youtube":
            return _rewrite_youtube(parts) or url
        case "reddit":
            return _rewrite_reddit(parts) or url
        case "github":
            return _rewrite_github(parts) or url
        case "steam":
            return _rewrite_steam(parts) or url
        case None:
            account = _REMOTE_ACCOUNT.fullmatch(parts.path)
            return f"https://{account[2]}/@{account[1]}" if account else url


def explain_missing_feed(url: str) -> FeedProblem | None:
    """Return why a page is known to have no feed."""
    parts, site = urlsplit(url), find_site(url)
    if site == "github" and _GITHUB_WITHOUT_FEED.match(parts.path):
        return "github_webhook"
    playlist = dict(parse_qsl(parts.query)).get("list", "")
    if site == "youtube" and _PERSONAL_PLAYLIST.fullmatch(playlist):
        return "playlist_personal"
    return None


def is_youtube_feed(url: str) -> bool:
    """Return whether a valid URL is one of YouTube's feeds, which return 404 during outages."""
    return find_site(url) == "youtube" and urlsplit(url).path == _YOUTUBE_FEED


def is_playlist(url: str) -> bool:
    """Return whether a valid URL is the feed of a playlist whose owner decides its order."""
    playlist = dict(parse_qsl(urlsplit(url).query)).get("playlist_id", "")
    is_uploads = playlist.startswith("UU")
    return is_youtube_feed(url) and bool(playlist) and not is_uploads


def is_stuck_playlist(url: str, listed_dates_ms: Sequence[int]) -> bool:
    """Return whether a playlist's feed is full, and new videos go to the part that it omits."""
    if not is_playlist(url) or len(listed_dates_ms) < PLAYLIST_FEED_LENGTH:
        return False
    # Videos go to the end by default. A list that grows at its top may have a few out of order.
    descents = sum(above > below for above, below in pairwise(listed_dates_ms))
    return descents < 0.75 * (len(listed_dates_ms) - 1)


def is_redirect_to_search(url: str, final_url: str) -> bool:
    """Return whether Reddit has answered for an unknown subreddit with a feed of similar names."""
    is_search = urlsplit(final_url).path.startswith("/subreddits/search")
    return find_site(url) == "reddit" and urlsplit(url).path.startswith("/r/") and is_search


def _rewrite_youtube(parts: SplitResult) -> str | None:
    query, feed = dict(parse_qsl(parts.query)), _YOUTUBE + _YOUTUBE_FEED
    playlist = query.get("list", "")
    if re.fullmatch(r"[\w-]+", playlist, re.ASCII) and not _PERSONAL_PLAYLIST.fullmatch(playlist):
        return f"{feed}?playlist_id={playlist}"
    if channel := re.match(r"/channel/(UC[\w-]{22})(?:/|$)", parts.path, re.ASCII):
        return f"{feed}?channel_id={channel[1]}"
    if user := re.match(r"/user/([\w.-]+)", parts.path, re.ASCII):
        return f"{feed}?user={user[1]}"
    if page := re.match(r"/(@|c/)[^/]+", parts.path):
        return _YOUTUBE + page[0]
    # A video's page names its channel.
    prefix = "" if parts.hostname == "youtu.be" else "/(?:watch|shorts|live|embed)"
    path = f"/watch/{query['v']}" if "v" in query else parts.path
    video = re.fullmatch(rf"{prefix}/([\w-]{{11}})/?", path, re.ASCII)
    return f"{_YOUTUBE}/watch?v={video[1]}" if video else None


def _rewrite_reddit(parts: SplitResult) -> str | None:
    listing = re.fullmatch(r"/(r|u|user)/([\w+-]+)((?:/[^/.]+)*)/?", parts.path)
    if listing is None:
        return None
    kind, name, rest = listing.groups()
    if rest.startswith(("/s/", "/comments/", "/wiki", "/about")):
        rest = ""  # A single post or page stands for the place that it is in.
    path = f"/{'r' if kind == 'r' else 'user'}/{name}{rest}"
    query = [pair for pair in parse_qsl(parts.query) if pair[0] in _REDDIT_PARAMETERS]
    if rest == "/search" and "restrict_sr" not in dict(query):
        query.append(("restrict_sr", "1"))  # The feed would search all of Reddit.
    return f"https://www.reddit.com{path}/.rss?{urlencode(query)}".removesuffix("?")


def _rewrite_github(parts: SplitResult) -> str | None:
    if _GITHUB_FEED.search(parts.path) or _GITHUB_WITHOUT_FEED.match(parts.path):
        return None
    match [segment for segment in parts.path.split("/") if segment]:
        case [owner] | ["orgs", owner] | ["orgs", owner, "repositories"]:
            path = owner
        case [owner, repository, "commits", *branch]:
            path = "/".join([owner, repository, "commits", *branch])
        case [owner, repository, "discussions", "categories", category]:
            path = f"{owner}/{repository}/discussions/categories/{category}"
        case [owner, repository, "tags" | "discussions" | "wiki" as page, *_]:
            path = f"{owner}/{repository}/{page}"
        case [owner, repository, *_]:
            path = f"{owner}/{repository.removesuffix('.git')}/releases"
        case _:
            return None
    return f"https://github.com/{path}.atom"


def _rewrite_steam(parts: SplitResult) -> str | None:
    if parts.path.startswith("/feeds/") or "rss" in parts.path.split("/"):
        return None
    news = "https://store.steampowered.com/feeds/news"
    if game := re.match(r"(?:/news|/agecheck)?/(?:app|a|games|ogg)/(\d+)(?:/|$)", parts.path):
        return f"{news}/app/{game[1]}/"
    if group := re.match(r"/news/group/(\d+)", parts.path):
        return f"{news}/group/{group[1]}/"
    if hub := re.match(r"/(games|groups)/[\w-]+", parts.path):
        return f"https://steamcommunity.com{hub[0]}/rss/"
    return None
