// Swipes that follow one finger, and double taps. Drawers, sheets, messages and the image viewer all use these recognizers.

export type Direction = "left" | "right" | "up" | "down";

/** Something that a finger moves. Distances count from where the finger started, in the swipe's direction. */
export interface Swipe {
  /** A slow swipe completes at this distance. */
  thresholdPx: number;
  /** A completed swipe glides to this distance. A canceled one returns to 0. */
  targetPx: number;
  move: (distancePx: number) => void;
  /** Runs as the finger lifts, which is the only moment at which iOS opens its keyboard. */
  release?: (completed: boolean) => void;
  /** Runs after the glide. */
  end: (completed: boolean) => void;
}

type Begin = (direction: Direction, target: Element, startX: number) => Swipe | undefined;

const TAP_SLOP_PX = 8;
/** Diagonal movement counts as vertical, so that it scrolls. */
const HORIZONTAL_BIAS = 1.5;
const MIN_FLICK_PX = 32;
const MIN_FLICK_PX_PER_MS = 0.4;
const VELOCITY_WINDOW_MS = 100;
const GLIDE_MS = 180;
const IOS_EDGE_PX = 20;
const MAX_UNZOOMED_SCALE = 1.05;
const CONTROLS = "input[type=range], :is(input, textarea):focus, [role=slider], [popover], dialog";
/** A player's seek bar is within this distance of its lower edge. */
const PLAYER_CONTROLS_PX = 96;

const isHorizontal = (direction: Direction) => direction === "left" || direction === "right";

function directionOf(x: number, y: number): Direction {
  if (Math.abs(x) > HORIZONTAL_BIAS * Math.abs(y)) return x > 0 ? "right" : "left";
  return y > 0 ? "down" : "up";
}

function isSelected(target: Element): boolean {
  const selection = getSelection();
  return selection?.type === "Range" && selection.getRangeAt(0).intersectsNode(target);
}

/** Return whether the browser uses the movement: to pan a zoomed page, to select text, or for Back on iOS. */
function browserHandles(direction: Direction, target: Element, startX: number): boolean {
  if (isSelected(target)) return true;
  if ((window.visualViewport?.scale ?? 1) > MAX_UNZOOMED_SCALE) return true;
  return direction === "right" && startX < IOS_EDGE_PX && CSS.supports("-webkit-touch-callout", "none");
}

/** Return whether a control or a scrolling element inside `root` uses the movement. */
function contentHandles(direction: Direction, target: Element, root: Element, startY: number): boolean {
  if (target.matches("[controls]") && target.getBoundingClientRect().bottom - startY < PLAYER_CONTROLS_PX) return true;
  for (let element: Element | null = target; element && element !== root; element = element.parentElement) {
    const { overflowX, touchAction } = getComputedStyle(element);
    const scrolls: boolean = isHorizontal(direction)
      ? /auto|scroll/.test(overflowX) && element.scrollWidth > element.clientWidth + 1
      : element.scrollTop > 0;
    if (scrolls || touchAction === "none" || element.matches(CONTROLS)) return true;
  }
  return false;
}

/** Animate a released swipe to its resting place. Return a function that skips the rest of the animation. */
function glide(swipe: Swipe, fromPx: number, completed: boolean): () => void {
  const toPx = completed ? swipe.targetPx : 0;
  const startMs = performance.now();
  let ended = false;
  const end = () => {
    if (!ended) swipe.end(completed);
    ended = true;
  };
  const step = () => {
    const remaining = 1 - (performance.now() - startMs) / GLIDE_MS;
    if (ended || remaining <= 0) return end();
    swipe.move(toPx + (fromPx - toPx) * remaining ** 3);
    requestAnimationFrame(step);
  };
  if (matchMedia("(prefers-reduced-motion: reduce)").matches) end();
  else step();
  return end;
}

/** Call `begin` when a finger starts to move inside `root`. It returns what the finger moves, if anything. */
export function onSwipe(root: HTMLElement, begin: Begin): void {
  let interrupt: (() => void) | undefined;

  function track(start: TouchEvent): void {
    interrupt?.();
    const first = start.touches[0];
    if (!first || start.touches.length > 1) return;
    const { clientX: startX, clientY: startY } = first;
    const target = start.target as HTMLElement;
    const samples = [{ px: 0, ms: start.timeStamp }];
    let direction: Direction | undefined;
    let swipe: Swipe | undefined;
    let distancePx = 0;

    function finish(completed: boolean): void {
      target.removeEventListener("touchmove", move);
      target.removeEventListener("touchend", lift);
      target.removeEventListener("touchcancel", cancel);
      swipe?.release?.(completed);
      interrupt = swipe && glide(swipe, distancePx, completed);
    }

    function move(event: TouchEvent): void {
      const finger = event.touches[0];
      if (!finger || event.touches.length > 1) return cancel();
      const [x, y] = [finger.clientX - startX, finger.clientY - startY];
      if (!direction) {
        if (Math.hypot(x, y) < TAP_SLOP_PX) return;
        direction = directionOf(x, y);
        if (browserHandles(direction, target, startX) || contentHandles(direction, target, root, startY)) return cancel();
        swipe = begin(direction, target, startX);
        // Even an unused sideways swipe is consumed: after seeing one, Chromium ignores taps for half a second.
        if (!swipe && !isHorizontal(direction)) return cancel();
      }
      if (event.cancelable) event.preventDefault();
      distancePx = Math.max(0, { left: -x, right: x, up: -y, down: y }[direction]);
      samples.push({ px: distancePx, ms: event.timeStamp });
      swipe?.move(distancePx);
    }

    function lift(event: TouchEvent): void {
      if (!swipe) return cancel();
      const recent = samples.find(({ ms }) => event.timeStamp - ms <= VELOCITY_WINDOW_MS);
      const velocity = recent ? (distancePx - recent.px) / Math.max(1, event.timeStamp - recent.ms) : 0;
      const isFlick = Math.abs(velocity) >= MIN_FLICK_PX_PER_MS;
      finish(isFlick ? velocity > 0 && distancePx >= MIN_FLICK_PX : distancePx >= swipe.thresholdPx);
    }

    function cancel(): void {
      finish(false);
    }

    // The target keeps receiving a finger's events after it is removed, but they no longer bubble.
    target.addEventListener("touchmove", move, { passive: false });
    target.addEventListener("touchend", lift);
    target.addEventListener("touchcancel", cancel);
    interrupt = cancel;
  }

  root.addEventListener("touchstart", track, { passive: true });
  // Browsers let a page prevent scrolling only if such a listener exists before the touch starts.
  root.addEventListener("touchmove", () => {}, { passive: false });
}

/** The longest touch that is a tap, and the longest pause within a double tap. */
const TAP_MS = 300;
const DOUBLE_TAP_SLOP_PX = 32;
/** A touch this soon after a scroll only stops the scrolling. */
const SCROLL_REST_MS = 100;

interface Tap {
  x: number;
  y: number;
  ms: number;
  subject: string;
}

/**
 * Call `run` after two quick taps on the same subject inside `scroller`. `subjectOf` names what a tap is on, or
 * returns nothing where taps have a meaning of their own. The first tap is neither delayed nor consumed.
 */
export function onDoubleTap(
  scroller: HTMLElement,
  subjectOf: (target: Element) => string | undefined,
  run: (subject: string) => void,
): void {
  let scrolledMs = -Infinity;
  let pressed: Tap | undefined;
  let previous: Tap | undefined;
  let doubledMs = -Infinity;

  function tapOf(event: TouchEvent): Tap | undefined {
    const finger = event.changedTouches[0];
    const target = event.target as Element;
    const subject = subjectOf(target);
    if (!finger || !subject || isSelected(target)) return undefined;
    return { x: finger.clientX, y: finger.clientY, ms: event.timeStamp, subject };
  }

  function follows(earlier: Tap | undefined, later: Tap, slopPx: number): boolean {
    if (earlier?.subject !== later.subject || later.ms - earlier.ms > TAP_MS) return false;
    return Math.hypot(later.x - earlier.x, later.y - earlier.y) <= slopPx;
  }

  function press(event: TouchEvent): void {
    const isAtRest = event.timeStamp - scrolledMs > SCROLL_REST_MS;
    pressed = isAtRest && event.touches.length === 1 ? tapOf(event) : undefined;
  }

  function lift(event: TouchEvent): void {
    const first = previous;
    const lifted = tapOf(event);
    previous = undefined;
    if (!pressed || !lifted || !follows(pressed, lifted, TAP_SLOP_PX)) return;
    if (!follows(first, pressed, DOUBLE_TAP_SLOP_PX)) {
      previous = lifted;
      return;
    }
    // The click would land on whatever `run` moves under the finger.
    if (event.cancelable) event.preventDefault();
    doubledMs = lifted.ms;
    run(lifted.subject);
  }

  /** A busy page gets the first tap's click after the second tap, and so after `run` has moved things. */
  function dropLateClick(event: MouseEvent): void {
    if (event.timeStamp > doubledMs) return;
    event.preventDefault();
    event.stopPropagation();
  }

  scroller.addEventListener("scroll", (event) => (scrolledMs = event.timeStamp), { passive: true });
  scroller.addEventListener("touchstart", press, { passive: true });
  scroller.addEventListener("touchend", lift);
  scroller.addEventListener("click", dropLateClick, true);
}

const DISMISS_PX = 96;

/** Return a swipe that pushes an element out of view, and then calls `onDismiss`. */
export function slideOut(element: HTMLElement, direction: Direction, onDismiss: () => void): Swipe {
  const sign = direction === "left" || direction === "up" ? -1 : 1;
  return {
    thresholdPx: DISMISS_PX,
    targetPx: isHorizontal(direction) ? element.offsetWidth : element.offsetHeight,
    move(distancePx) {
      element.style.translate = `${isHorizontal(direction) ? "" : "0 "}${sign * distancePx}px`;
    },
    end(completed) {
      element.style.translate = "";
      if (completed && element.isConnected) onDismiss();
    },
  };
}
