"""Confirms the crop dialog that follows the choice of an avatar, icon or banner."""

from playwright.async_api import Page, expect


async def apply_crop(page: Page) -> None:
    """Accept the crop as it is, and wait for the dialog to close."""
    dialog = page.get_by_role("dialog", name="Edit image")
    await dialog.get_by_role("button", name="Apply").click()
    await expect(dialog).to_have_count(0)
