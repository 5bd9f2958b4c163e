// Tips with the names of icon buttons, for the pointer and the keyboard. All buttons share one bubble.
import { reachedByKey } from "./reached.ts";

const AFTER_MS = 350;

/** Show the `data-tip` of elements from now on. */
export function showTips(): void {
  if (!("popover" in HTMLElement.prototype)) return;
  const bubble = document.createElement("div");
  bubble.className = "tip";
  bubble.popover = "manual";
  bubble.setAttribute("aria-hidden", "true");
  document.body.append(bubble);
  let timer: ReturnType<typeof setTimeout> | undefined;
  let over: Element | null = null;
  /** The place of the last click. If the page moves another button there, its tip waits for the pointer to move. */
  let clicked = "";
  const placeOf = (event: Event) => `${(event as PointerEvent).clientX} ${(event as PointerEvent).clientY}`;
  const hide = () => {
    clearTimeout(timer);
    over = null;
    if (bubble.matches(":popover-open")) bubble.hidePopover();
  };
  const show = (element: HTMLElement) => {
    if (!element.isConnected) return;
    bubble.textContent = element.dataset.tip ?? "";
    bubble.showPopover();
    const box = element.getBoundingClientRect();
    const { width, height } = bubble.getBoundingClientRect();
    const side = element.dataset.tipAt;
    let [x, y] = [box.left + box.width / 2 - width / 2, box.bottom + 6];
    if (side === "above" || y + height > innerHeight - 4) y = box.top - height - 6;
    if (side === "end") [x, y] = [box.right + 10, box.top + box.height / 2 - height / 2];
    bubble.style.left = `${Math.max(4, Math.min(x, innerWidth - width - 4))}px`;
    bubble.style.top = `${Math.max(4, y)}px`;
  };
  const enter = (event: Event) => {
    // Touch has no hover.
    if ((event as Partial<PointerEvent>).pointerType === "touch") return hide();
    if (placeOf(event) === clicked) {
      // A pointer that moves inside a button sends no further `pointerover`.
      document.addEventListener("pointermove", enter, { once: true });
      return hide();
    }
    const found = (event.target as Element).closest?.<HTMLElement>("[data-tip]") ?? null;
    if (found === over) return;
    hide();
    if (!found || (event.type === "focusin" && !reachedByKey())) return;
    over = found;
    timer = setTimeout(() => show(found), AFTER_MS);
  };
  document.addEventListener("pointerover", enter);
  document.addEventListener("focusin", enter);
  const press = (event: Event) => {
    clicked = placeOf(event);
    hide();
  };
  document.addEventListener("pointerdown", press, true);
  document.addEventListener("keydown", hide, true);
  document.addEventListener("scroll", hide, { capture: true, passive: true });
}
