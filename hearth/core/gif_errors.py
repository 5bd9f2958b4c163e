"""The errors of GIF search and favorites.

Provider failures have status 424, because some reverse proxies replace the body of a 502.
"""

from hearth.core.refused import Error

GIF_SEARCH_DISABLED = Error(
    990201,
    403,
    "GIF search is not set up on this server",
    "Ask the operator to set `api_key` in `[gifs]`, and to turn on link previews.",
)
GIF_KEY_REJECTED = Error(
    990202,
    424,
    "The GIF provider rejected this server's API key",
    "Ask the operator to check `provider` and `api_key` in `[gifs]`.",
)
GIF_QUOTA_EXCEEDED = Error(
    990203,
    424,
    "This server has reached the GIF provider's rate limit",
    "Try again later. The operator can ask the provider for a production key.",
)
GIF_PROVIDER_DOWN = Error(990204, 424, "The GIF provider is unreachable", "Try again later.")
GIF_BAD_RESPONSE = Error(
    990205,
    424,
    "The GIF provider sent an unexpected response",
    "Try again later. If the error persists, ask the operator to update Hearth.",
)
UNKNOWN_GIF = Error(
    990206, 404, "Unknown GIF", "Choose another GIF. This one is deleted, or you cannot see it."
)
TOO_MANY_FAVORITE_GIFS = Error(
    990207, 400, "Maximum number of favorite GIFs reached", "Remove a favorite first."
)
