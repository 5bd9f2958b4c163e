// Waits for the stylesheet, which the bundle may overtake.

/** Call `render` once elements can be measured. */
export function whenStyled(render: () => void): void {
  const link = document.querySelector<HTMLLinkElement>('link[rel=stylesheet][href^="/assets/"]');
  if (!link || link.sheet) render();
  else link.addEventListener("load", render, { once: true });
}
