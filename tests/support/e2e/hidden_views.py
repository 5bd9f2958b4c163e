"""Takes the client's hidden timelines out of the document, where locators would match them.

They stay mounted, and the client inserts them again when they are shown. Only their layout is lost.
A page that sets `window.keepsHiddenViews` leaves them in place.
"""

from typing import Any

from playwright.async_api import Browser, BrowserContext

DETACH_JS = """new MutationObserver((changes) => {
  if (window.keepsHiddenViews) return;
  for (const { target } of changes) if (target.matches("[data-hidden-view]")) target.remove();
}).observe(document, { subtree: true, attributeFilter: ["data-hidden-view"] });"""


async def new_context(browser: Browser, **options: Any) -> BrowserContext:
    """Return a context whose pages detach their hidden views."""
    context = await Browser.new_context(browser, **options)
    await context.add_init_script(DETACH_JS)
    return context
