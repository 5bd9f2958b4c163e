// Keeps a flick going on iOS, where setting `scrollTop` during momentum scrolling stops it or is ignored.
import { onCleanup } from "solid-js";
import type { Scroller } from "./anchor.ts";

/** Scrolling has ended after this time without a scroll event. */
const IDLE_MS = 150;

/** A scroller that shifts its content instead of scrolling, from `defer` until `flush`. */
export class DeferredScroller implements Scroller {
  private deferring = false;
  private shift = 0;
  private readonly element: Scroller;
  private readonly shiftContent: (upPx: number) => void;

  constructor(element: Scroller, shiftContent: (upPx: number) => void) {
    this.element = element;
    this.shiftContent = shiftContent;
  }

  get clientHeight(): number {
    return this.element.clientHeight;
  }

  get scrollHeight(): number {
    return this.element.scrollHeight + this.shift;
  }

  get scrollTop(): number {
    return this.element.scrollTop + this.shift;
  }

  set scrollTop(top: number) {
    // A jump to the end is meant to stop the flick.
    const deferred = this.deferring && top < this.scrollHeight - this.clientHeight;
    this.shift = deferred ? top - this.element.scrollTop : 0;
    this.shiftContent(this.shift);
    if (!deferred) this.element.scrollTop = top;
  }

  defer(): void {
    this.deferring = true;
  }

  flush(): void {
    this.deferring = false;
    if (this.shift) this.scrollTop = this.element.scrollTop + this.shift;
  }
}

/** Return a scroller that defers corrections from a touch until scrolling ends. */
export function momentumScroller(element: HTMLElement, content: HTMLElement): Scroller {
  const scroller = new DeferredScroller(element, (upPx) => {
    content.style.marginTop = upPx ? `${-upPx}px` : "";
  });
  let touching = false;
  let timer: ReturnType<typeof setTimeout> | undefined;
  const flushWhenIdle = () => {
    clearTimeout(timer);
    if (!touching) timer = setTimeout(() => scroller.flush(), IDLE_MS);
  };
  const onTouchEnd = () => {
    touching = false;
    flushWhenIdle();
  };
  const onTouchStart = ({ target }: TouchEvent) => {
    touching = true;
    clearTimeout(timer);
    scroller.defer();
    // If the touched row is removed meanwhile, its events no longer bubble.
    for (const type of ["touchend", "touchcancel"]) target?.addEventListener(type, onTouchEnd, { once: true });
  };
  element.addEventListener("touchstart", onTouchStart, { passive: true });
  element.addEventListener("scroll", flushWhenIdle, { passive: true });
  onCleanup(() => clearTimeout(timer));
  return scroller;
}
