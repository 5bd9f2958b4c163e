// One stop for Tab per message: arrow keys lead to the links and buttons inside.

const STOPS = 'a[href], button, input, textarea, select, video, audio, [tabindex="0"], [data-scrolls]';
/** Parts that keep their own order for Tab, such as an editor. */
const FREE = "[data-free]";

function stopsIn(row: Element): HTMLElement[] {
  const all = [...row.querySelectorAll<HTMLElement>(STOPS)];
  return all.filter((one) => !one.closest(`${FREE}, [inert], [popover]`) && one.checkVisibility() && !one.ariaHidden);
}

/** Take everything inside the articles of a list out of the order of Tab, now and whenever the list changes. */
export function oneStopEach(list: HTMLElement): () => void {
  const quiet = (node: Node) => {
    if (!(node instanceof Element) || !node.closest("article")) {
      if (node instanceof Element) for (const row of node.querySelectorAll("article")) quiet(row);
      return;
    }
    const inside = [...node.querySelectorAll<HTMLElement>(STOPS)];
    if (node.matches(STOPS) && !node.matches("article")) inside.push(node as HTMLElement);
    for (const one of inside) if (!one.closest(FREE)) one.tabIndex = -1;
  };
  quiet(list);
  const changes = new MutationObserver((all) => {
    for (const change of all) for (const node of change.addedNodes) quiet(node);
  });
  changes.observe(list, { childList: true, subtree: true });
  return () => changes.disconnect();
}

const SCROLL_STEP_PX = 60;

/** Scroll a wide table or code block, and return whether it moved. At its end, the arrows move the focus again. */
function scrollSideways(element: HTMLElement, step: number): boolean {
  const before = element.scrollLeft;
  if (element.matches("[data-scrolls]")) element.scrollLeft += step * SCROLL_STEP_PX;
  return element.scrollLeft !== before;
}

/** Move the focus inside an article with the arrow keys; return whether a key did that. */
export function moveInside(row: HTMLElement, event: KeyboardEvent): boolean {
  const at = event.target as HTMLElement;
  // Sliders and players use the arrows themselves.
  if (at.closest(FREE) || (event.key !== "Escape" && at.matches("input, textarea, select, video, audio"))) return false;
  const step = event.key === "ArrowRight" ? 1 : event.key === "ArrowLeft" ? -1 : 0;
  if (event.key === "Escape" && at !== row) row.focus();
  else if (!step) return false;
  else if (!scrollSideways(at, step)) {
    const all = stopsIn(row);
    const to = at === row ? (step > 0 ? 0 : -1) : all.indexOf(at) + step;
    (all[to] ?? row).focus();
  }
  event.preventDefault();
  event.stopPropagation();
  return true;
}
