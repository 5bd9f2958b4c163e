// Searches the page without its hidden views, which `keepAlive` leaves in the document.

/** Return the matches that aren't part of a hidden view. */
export function queryAllShown(parent: ParentNode, selector: string): HTMLElement[] {
  return [...parent.querySelectorAll<HTMLElement>(selector)].filter((element) => !element.closest("[data-hidden-view]"));
}

/** Return the first match that isn't part of a hidden view. */
export function queryShown(parent: ParentNode, selector: string): HTMLElement | undefined {
  return queryAllShown(parent, selector)[0];
}
