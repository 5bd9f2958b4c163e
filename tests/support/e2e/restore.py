"""An operator who restores a backup in the console."""

from playwright.async_api import Page, expect

from tests.support.e2e.accessibility import Inspector
from tests.support.e2e.console import IMAGES, TASK_MS


class Owner:
    """Uses a page of the console, and inspects it."""

    def __init__(self, page: Page) -> None:
        self.page, self.inspector = page, Inspector()

    async def look(self, name: str) -> None:
        for width, scheme in ((390, "dark"), (1024, "light"), (1440, "light")):
            await self.page.set_viewport_size({"width": width, "height": 1200})
            await self.page.emulate_media(color_scheme="dark" if scheme == "dark" else "light")
            await self.inspector.look(self.page, f"{name} {width}")
            if IMAGES:
                await self.page.screenshot(path=f"{IMAGES}/{name}-{width}.png")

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
