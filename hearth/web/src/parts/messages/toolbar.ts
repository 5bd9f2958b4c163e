// The message that shows its toolbar: the last one that the pointer or the keyboard reached.

type Way = "pointer" | "focus";
/** Shows or hides the toolbar of one message. */
type Show = (on: boolean) => void;

const at: Record<Way, Show | null> = { pointer: null, focus: null };
let latest: Way = "pointer";
let shown: Show | null = null;
/** The message whose menu is open. Others show no toolbar until it closes. */
let busy: Element | null = null;

function update(): void {
  const next = at[latest] ?? at.pointer ?? at.focus;
  if (next === shown || busy?.isConnected) return;
  const before = shown;
  shown = next;
  before?.(false);
  next?.(true);
}

/** Note that the pointer or the focus is at a message. */
export function reach(way: Way, show: Show): void {
  at[way] = show;
  latest = way;
  update();
}

/** Note that the pointer or the focus has left a message. */
export function leave(way: Way, show: Show): void {
  if (at[way] !== show) return;
  at[way] = null;
  update();
}

/** Note the message whose menu is open, or null. */
export function menuIsAt(message: Element | null): void {
  busy = message;
  update();
}
