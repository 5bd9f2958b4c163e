"""A user who has only the keyboard."""

from playwright.async_api import Page, Request, expect
from yarl import URL

from tests.support.e2e.browser import navigate, wait_for_history, wait_for_paint
from tests.support.harness import wait_until

MAX_STOPS = 300
"""Maximum presses of Tab for one page or dialog."""

_WATCHER = """() => {
  const ROLES = "button link checkbox radio switch tab menuitem option slider combobox textbox";
  const CONTROL = "a[href], button, input, select, textarea, summary, [contenteditable], "
    + ROLES.split(" ").map(role => `[role=${role}]`).join();
  const style = getComputedStyle, pointer = one => style(one).cursor === "pointer";
  const scope = () => [...document.querySelectorAll("dialog:modal")].at(-1) ?? document.body;
  const usable = one => one.checkVisibility({visibilityProperty: true})
    && !one.closest(":disabled, [aria-disabled=true], [inert], .unseen[tabindex='-1']");
  const name = one => `${one.localName} "${(one.ariaLabel ?? one.labels?.[0]?.textContent
    ?? one.textContent).trim().slice(0, 40)}"`;
  // A label stands for its field. The arrow keys move within a group of radio buttons.
  const unit = one => (one = one.closest("label")?.control ?? one).type === "radio"
    ? document.getElementsByName(one.name)[0] ?? one : one;
  const controls = () => [...scope().querySelectorAll("*")].filter(one => usable(one)
    && (one.matches(CONTROL) || (pointer(one) && !pointer(one.parentElement))))
    .map(unit).filter(one => !one.matches(":disabled"));
  const outlined = one => one && style(one).outlineStyle !== "none"
    && parseFloat(style(one).outlineWidth) > 0 && !/, 0\\)$/.test(style(one).outlineColor)
    && one.checkVisibility({opacityProperty: true}) && one.offsetWidth > 1;
  const reached = new Set(), pressed = new Set();
  // Pages that differ only in an ID share most controls. Each is pressed on the first of them.
  const key = one => `${location.pathname.replace(/\\d+/g, "")} ${name(one)}`;
  let round = new Set(), unmarked = [], pending = [];
  // Tab passes them only there too, and a dialog's controls only where it first opens.
  const passed = new Set(), passing = new Set();
  const stop = one => `${one.closest("dialog")?.querySelector("h1, h2, h3")?.textContent
    ?? key(one)} ${name(one)}`;
  const missed = () => controls().filter(one => !reached.has(one) && !passed.has(stop(one)));
  window.keys = {
    missed: () => missed().map(name),
    // Start a round, and return the number of controls that it has to reach.
    begin: () => {
      passing.forEach(one => passed.add(one));
      round = new Set();
      unmarked = [];
      return (pending = missed()).length;
    },
    unmarked: () => unmarked,
    // Note the focused element, and return whether Tab has nothing new to reach.
    note: () => {
      const one = document.activeElement;
      if (one === document.body) return false;
      const again = round.has(one) || ((reached.has(one) || passed.has(stop(unit(one))))
        && pending.every(control => reached.has(control)) && !missed().length);
      round.add(one);
      reached.add(unit(one));
      passing.add(stop(unit(one)));
      const marks = [one, one.nextElementSibling, one.parentElement, one.closest("label")];
      const lined = one.matches("main, aside, aside > *") && style(one).boxShadow !== "none";
      if (!lined && !marks.some(outlined)) unmarked.push(name(one));
      return again;
    },
    // Focus the next button or choice of the page that was not tried, and return its name.
    // Return "" instead while a dialog is open.
    next: () => {
      if (scope() !== document.body) return "";
      const all = [...document.querySelectorAll("main :is(button, summary, [type=radio])")];
      const one = all.find(one => usable(one) && !pressed.has(key(one)));
      if (!one) return null;
      pressed.add(key(one));
      (keys.opener = one).focus();
      return name(one);
    },
  };
}"""

_CAN_NAVIGATE = "window.keys && dispatchEvent(new Event('beforeunload', {cancelable: true}))"
"""Whether the client is loaded, and has no unsaved form that it would ask about."""


class Walker:
    """Uses pages by keyboard, and collects what fails."""

    def __init__(self, page: Page) -> None:
        self.page, self.faults, self.dialogs = page, list[str](), set[str]()
        self.loading = set[Request]()
        page.on("request", lambda request: self.loading.add(request))
        page.on("requestfinished", lambda request: self.loading.discard(request))
        page.on("requestfailed", lambda request: self.loading.discard(request))

    async def rest(self) -> None:
        """Wait until the page has loaded and drawn everything."""
        await wait_for_history(self.page)
        await wait_for_paint(self.page)
        while self.loading:
            await wait_until(lambda: not self.loading)
            await wait_for_paint(self.page)

    async def press(self, key: str) -> None:
        await self.page.keyboard.press(key)
        await self.rest()

    async def tab_through(self, place: str) -> None:
        """Press Tab until it has passed all new controls of the page or its dialog."""
        page = self.page
        if not await page.evaluate("keys.begin()"):
            return
        for _ in range(MAX_STOPS):
            await page.keyboard.press("Tab")
            if await page.evaluate("keys.note()"):
                break
        for kind in ("missed", "unmarked"):
            self.faults += [f"{place}: {kind} {e}" for e in await page.evaluate(f"keys.{kind}()")]

    async def close_dialog(self, place: str) -> None:
        """Go through the open dialog and close it. The focus must return to its opener."""
        dialog = self.page.locator("dialog:modal")
        self.dialogs.add(await dialog.get_by_role("heading").first.inner_text())
        await self.tab_through(place)
        await self.press("Escape")
        await expect(dialog, place).to_have_count(0)
        await self.require_return(place)

    async def require_return(self, place: str) -> None:
        if not await self.page.evaluate("document.activeElement === keys.opener"):
            self.faults.append(f"{place}: the focus does not return")

    async def use_menu(self, place: str) -> None:
        """Choose each entry of the open menu with the arrow keys."""
        page, entries = self.page, self.page.get_by_role("menuitem")
        for number in range(await entries.count()):
            for _ in range(await entries.count()):
                if not await entries.nth(number).and_(page.locator(":focus")).count():
                    await page.keyboard.press("ArrowDown")
            await expect(entries.nth(number), place).to_be_focused()
            await self.press("Enter")
            await self.close_dialog(f"{place}, entry {number}")
            await page.evaluate("keys.opener.focus()")
            await self.press("Enter")
        await self.press("Escape")
        await self.require_return(place)

    async def use(self, url: URL) -> set[str]:
        """Use all controls of a page, and return the paths that its links and buttons lead to."""
        page, found = self.page, set[str]()
        if await page.evaluate(_CAN_NAVIGATE):
            # The frame stays, so its controls count as reached.
            await navigate(page, url.path)
            await self.rest()
        else:
            await page.goto(str(url))
            self.loading.clear()
            await page.evaluate(_WATCHER)
        await expect(page.get_by_role("main").get_by_role("heading", level=1)).to_be_visible()
        await self.rest()
        await expect(page.locator("main p[aria-busy]")).to_have_count(0)
        place = url.path
        await self.tab_through(place)
        while True:
            found.update(await page.locator("a").evaluate_all("all => all.map(a => a.pathname)"))
            if (name := await page.evaluate("keys.next()")) is None:
                return found
            if not name:
                # A dialog that follows a response can open after the page has come to rest.
                await self.close_dialog(place)
                continue
            place, before = f"{url.path}, {name}", page.url
            await self.press("Space" if name.startswith("input") else "Enter")
            if page.url != before:
                found.add(URL(page.url).path)
                await page.go_back()
                await self.rest()
            elif await page.locator("dialog:modal").count():
                await self.close_dialog(place)
            elif await page.get_by_role("menu").count():
                await self.use_menu(place)
            else:
                if await page.evaluate("document.activeElement === document.body"):
                    self.faults.append(f"{place}: the focus is lost")
                await self.tab_through(place)
