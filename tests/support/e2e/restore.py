"""An operator who restores a backup in the console."""

from playwright.async_api import Page, expect

from tests.support.e2e.accessibility import DESKTOP_WIDTH, Inspector
from tests.support.e2e.console import IMAGES, TASK_MS


class Owner:
    """Uses a page of the console, and inspects it."""

    def __init__(self, page: Page, axe_width: int = DESKTOP_WIDTH) -> None:
        self.page = page
        self.inspector = Inspector(axe_width)

    async def look(self, name: str) -> None:
        windows = (390, 1200, "dark"), (1024, 1200, "light"), (1440, 1200, "light")
        await self.inspector.look_in_windows(self.page, name, *windows, screenshots=IMAGES)

    async def press(self, name: str) -> None:
        await self.page.get_by_role("button", name=name, exact=True).last.click()

    async def sees(self, text: str) -> None:
        await expect(self.page.get_by_text(text).first).to_be_visible(timeout=TASK_MS)

    async def confirm(self, action: str) -> None:
        dialog = self.page.get_by_role("dialog")
        await expect(dialog.get_by_role("button", name=action)).to_be_disabled()
        await dialog.get_by_role("switch").check()
        await self.look(action.replace(" ", "-").lower())
        await self.press(action)
