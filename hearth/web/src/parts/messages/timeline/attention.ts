// Tells whether somebody looks at this page.
import { type Accessor, createSignal, onCleanup } from "solid-js";
import { pane, panel } from "../../../store/shell/place.ts";
import { isIdle } from "../../../store/users/idle.ts";
import { isPageCovered } from "../../../ui/cover.ts";
import { media, narrow, tight } from "../../../ui/media.ts";
import { isAtHome } from "../../shell/home.ts";

/** Up to this width, a panel lies over the messages (Shell.module.css). */
const hasFloatingPanels = media("(max-width: 960px)");

/** Return whether something hides the open conversation. A swipe that reveals it may still be canceled. */
export function isConversationCovered(): boolean {
  if (isPageCovered() || isAtHome()) return true;
  if (pane() === "members" && tight()) return true;
  return panel() !== "none" && (narrow() || hasFloatingPanels());
}

const looks = () => document.hasFocus() && document.visibilityState === "visible";

/** Return whether the page is visible, has the focus, is in use, and shows its conversation. */
export function attention(): Accessor<boolean> {
  const [focused, setFocused] = createSignal(looks(), { equals: false });
  const look = () => setFocused(looks());
  addEventListener("focus", look);
  addEventListener("blur", look);
  document.addEventListener("visibilitychange", look);
  onCleanup(() => {
    removeEventListener("focus", look);
    removeEventListener("blur", look);
    document.removeEventListener("visibilitychange", look);
  });
  // The signal can lag, because a page that thaws gets its events in any order.
  return () => focused() && !isIdle() && !isConversationCovered() && looks();
}
