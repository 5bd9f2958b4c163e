// Returns the faults of a screen's layout that axe doesn't look for.
({ minTitleLetters, minContentShare, minComposerShare }) => {
  const CONTROLS = `a[href], button, input, select, textarea, summary,
    [role=button], [role=tab], [role=menuitem], [role=option]`;
  const TOP_LAYER = "dialog:modal, :popover-open";
  const HOVER_TOOLBAR = "article > [role=group]";
  const TOLERANCE_PX = 4;
  const modal = [...document.querySelectorAll("dialog:modal")].at(-1);
  const windowHeight = visualViewport.height;

  const describe = (element) => `"${(element.ariaLabel ?? element.textContent).trim().slice(0, 40)}"`;
  const area = (box) => box.width * box.height;

  function isShown(element) {
    if (element.closest("[inert], .unseen") || (modal && !modal.contains(element))) return false;
    return element.checkVisibility({ visibilityProperty: true, opacityProperty: true });
  }
  const findShown = (selector) => [...document.querySelectorAll(selector)].filter(isShown);

  function intersect(first, second) {
    const left = Math.max(first.left, second.left);
    const top = Math.max(first.top, second.top);
    const width = Math.min(first.right, second.right) - left;
    const height = Math.min(first.bottom, second.bottom) - top;
    return new DOMRect(left, top, Math.max(width, 0), Math.max(height, 0));
  }

  /** Return the part of an element that the window and its scrolling ancestors leave. */
  function clip(element, box = element.getBoundingClientRect()) {
    let visible = intersect(box, new DOMRect(0, 0, innerWidth, windowHeight));
    for (let inner = element; inner.parentElement; inner = inner.parentElement) {
      if (getComputedStyle(inner).position === "fixed" || inner.matches(TOP_LAYER)) break;
      if (getComputedStyle(inner.parentElement).overflow !== "visible") {
        visible = intersect(visible, inner.parentElement.getBoundingClientRect());
      }
    }
    return visible;
  }

  const canScroll = (element) => /auto|scroll/.test(getComputedStyle(element).overflowY);
  const scrolls = (element) => canScroll(element) && element.scrollHeight > element.clientHeight;

  /** Return what an element moves with. The user can scroll or dismiss one layer to reach another. */
  function layerOf(element) {
    for (let outer = element; outer; outer = outer.parentElement) {
      if (outer.matches(TOP_LAYER) || outer.matches(HOVER_TOOLBAR)) return outer;
      if (getComputedStyle(outer).position === "sticky") return outer;
      if (outer !== element && canScroll(outer)) return outer;
    }
    return document;
  }

  /** A small control may lie on a large one, as a button does on a tile or in a field. */
  function collide(first, second) {
    const shared = intersect(first, second);
    if (shared.width <= TOLERANCE_PX || shared.height <= TOLERANCE_PX) return false;
    const smaller = Math.min(area(first), area(second));
    const larger = Math.max(area(first), area(second));
    return area(shared) < 0.9 * smaller || area(shared) > larger / 2;
  }

  function findOverlaps() {
    // A link that wraps has a box for each line.
    const parts = findShown(CONTROLS)
      .flatMap((element) => [...element.getClientRects()].map((box) => ({ element, box: clip(element, box) })))
      .filter(({ box }) => area(box) > 0)
      .map((part) => ({ ...part, layer: layerOf(part.element) }));
    const faults = [];
    for (const [index, first] of parts.entries()) {
      for (const second of parts.slice(index + 1)) {
        const isNested = first.element.contains(second.element);
        if (!isNested && first.layer === second.layer && collide(first.box, second.box)) {
          faults.push(`${describe(first.element)} overlaps ${describe(second.element)}`);
        }
      }
    }
    return faults;
  }

  function findCutTitles() {
    const titles = findShown(":is(h1, h2, h3, [role=tab]), :is(h1, h2, h3, header, nav) .cut");
    return titles.flatMap((title) => {
      const { overflowX, clipPath } = getComputedStyle(title);
      const isOnlySpoken = clipPath !== "none";
      if (isOnlySpoken || overflowX === "visible" || title.scrollWidth <= title.clientWidth + 1) return [];
      const letters = Math.floor((title.textContent.trim().length * title.clientWidth) / title.scrollWidth);
      return letters < minTitleLetters ? [`${describe(title)} is cut to ${letters} letters`] : [];
    });
  }

  function findBrokenCounts() {
    const counts = findShown("span").filter((span) => /^\d+\+?$/.test(span.textContent.trim()) && !span.closest("article"));
    const range = new Range();
    return counts.flatMap((count) => {
      range.selectNodeContents(count);
      const lines = new Set([...range.getClientRects()].map((box) => box.top));
      return lines.size > 1 && !count.children.length ? [`${describe(count)} is broken over lines`] : [];
    });
  }

  function findSqueezed() {
    const faults = [];
    const percent = (share) => `${Math.round(100 * share)}%`;
    for (const list of findShown("[data-timeline], nav, nav > *, :has(> nav)").filter(scrolls)) {
      const share = clip(list).height / windowHeight;
      if (clip(list).width > 0 && share < minContentShare) {
        faults.push(`${describe(list)} has ${percent(share)} of the height`);
      }
    }
    const composer = document.activeElement.closest("[data-composer]");
    if (composer?.value) {
      const share = clip(composer).width / composer.closest("main, aside, body").clientWidth;
      if (share < minComposerShare) faults.push(`typed text has ${percent(share)} of the width`);
    }
    return faults;
  }

  return [...findOverlaps(), ...findCutTitles(), ...findBrokenCounts(), ...findSqueezed()];
};
