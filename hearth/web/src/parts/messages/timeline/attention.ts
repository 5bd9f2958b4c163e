// Tells whether somebody looks at this page.
import { type Accessor, createSignal, onCleanup } from "solid-js";
import { isIdle } from "../../../store/users/idle.ts";
import { isConversationCovered } from "../../shell/pages.ts";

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
