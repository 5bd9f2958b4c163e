// Tells whether somebody looks at this page.
import { type Accessor, createSignal, onCleanup } from "solid-js";
import { isAtHome } from "../../shell/home.ts";

const looks = () => document.hasFocus() && document.visibilityState === "visible";

/** Return whether the page is visible and has the focus. */
export function attention(): Accessor<boolean> {
  const [focused, setFocused] = createSignal(looks());
  const look = () => setFocused(looks());
  addEventListener("focus", look);
  addEventListener("blur", look);
  document.addEventListener("visibilitychange", look);
  onCleanup(() => {
    removeEventListener("focus", look);
    removeEventListener("blur", look);
    document.removeEventListener("visibilitychange", look);
  });
  // A swipe that shows the conversation below the home screen may still be canceled.
  return () => focused() && !isAtHome();
}
