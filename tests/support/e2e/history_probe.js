// Describes what a page shows, and finds what a user can reach in it. It shares no code with the client.
{
  const all = (selector) => [...document.querySelectorAll(selector)];
  const centerOf = (element) => {
    const box = element.getBoundingClientRect();
    return [box.x + box.width / 2, box.y + box.height / 2];
  };
  const isInSight = (element) => element.checkVisibility() && element.contains(document.elementFromPoint(...centerOf(element)));
  const inSight = (selector) => all(selector).filter(isInSight);
  const scrolls = (element) => element.scrollHeight > element.clientHeight + 40 && /auto|scroll/.test(getComputedStyle(element).overflowY);
  const lists = () => all("div, nav, main, aside").filter((one) => one.checkVisibility() && scrolls(one) && isInSight(one));

  /** A timeline has no fixed top, so each of its rows in sight has a position. */
  const positionsIn = (list) =>
    list.dataset.timeline
      ? [...list.querySelectorAll("[data-key]")]
          .map((row) => [`message ${row.dataset.key}`, row.getBoundingClientRect().top - list.getBoundingClientRect().top])
          .filter(([, top]) => top > -100 && top < list.clientHeight)
      : [[`list ${list.className}`, list.scrollTop]];

  window.probe = {
    view: () => ({
      shown: [
        // A phone's list stays the same view when Back selects the row that was opened from it.
        inSight("[role=main] nav").length ? inSight("[role=main] header").map((one) => one.textContent).join() : location.pathname,
        ...inSight("h1, aside, [data-timeline]").map((one) => one.dataset.timeline ?? one.ariaLabel ?? one.textContent),
        ...inSight("button[aria-current] > :last-child, aside label:has(:checked)").map((one) => one.textContent),
        ...inSight("[data-search] input").map((one) => one.value),
      ],
      positions: Object.fromEntries(lists().flatMap(positionsIn)),
    }),
    /** Lists the controls that Tab or a screen reader would reach below another page, and a focus that is lost there. */
    faults() {
      const isBelowPage = (control) => {
        const above = document.elementFromPoint(...centerOf(control))?.closest("aside, [role=main], [aria-label=Close]");
        return above && !above.contains(control) && above.offsetHeight > innerHeight * 0.8;
      };
      const isReachable = (element) => element.checkVisibility({ visibilityProperty: true }) && !element.closest("[inert]");
      const controls = all("main :is(button, a, textarea), [role=main] :is(button, a)").filter(isReachable);
      const faults = controls.filter(isBelowPage).map((one) => `covered, but not inert: ${one.ariaLabel ?? one.textContent}`);
      const focused = document.activeElement;
      if (focused === document.body || !isReachable(focused)) faults.push(`the focus is lost on ${focused.tagName}`);
      return faults;
    },
    targets: (ways) =>
      Object.entries(ways)
        .map(([name, selector]) => [name, inSight(selector).filter((one) => !one.ariaCurrent).map(centerOf)])
        .filter(([, points]) => points.length),
    scroll(fraction) {
      for (const list of lists()) {
        list.dispatchEvent(new WheelEvent("wheel", { bubbles: true }));
        list.scrollTop = Math.round(fraction * (list.scrollHeight - list.clientHeight));
      }
    },
  };
}
