// Decides when a hint about the app fits: after the first message, and after missed mentions.
import { createEffect, createRoot, createSignal } from "solid-js";
import { obstacle } from "../../../actions/notifications/push.ts";
import { isApplePhone } from "../../../core/shell/browser.ts";
import type { Message } from "../../../core/api/types.ts";
import { wanted } from "../../../store/notifications/alertPrefs.ts";
import { addStore } from "../../../store/index.ts";
import { messages } from "../../../store/messages/messages.ts";
import { pastHints, setPastHints } from "../../../store/shell/prefs.ts";
import { totalMentions } from "../../../store/notifications/reads.ts";
import { myId, session } from "../../../store/users/session.ts";
import { canInstall, isApp } from "../../../ui/install.ts";
import { touch } from "../../../ui/media.ts";

export type Hint = "install" | "notify";

/** Whether this is an iPhone or iPad, where only the person can install an app. */
export const byHand = isApplePhone(navigator.userAgent, navigator.maxTouchPoints);

/** Return whether a message was written by the person. The message that tells of their arrival is none. */
export const isMine = (message: Message) => message.author.id === myId() && (message.type === 0 || message.type === 19);

const [wrote, setWrote] = createSignal(Object.values(messages).some(isMine));
const [asking, setAsking] = createSignal(false);

/** Return the hint to show now, or null. */
export function currentHint(): Hint | null {
  if (asking()) return "notify";
  const fits = wrote() && touch() && !isApp() && (byHand || canInstall());
  return fits && !pastHints().includes("install") ? "install" : null;
}

/** Remove a hint for good. */
export function endHint(hint: Hint): void {
  if (hint === "notify") setAsking(false);
  if (!pastHints().includes(hint)) setPastHints([...pastHints(), hint]);
}

/** Ask once whether to turn on notifications, unless the browser was asked before. */
function ask(): void {
  if (pastHints().includes("notify") || wanted() || obstacle() || Notification.permission !== "default") return;
  endHint("notify");
  setAsking(true);
}

const [visible, setVisible] = createSignal(document.visibilityState === "visible");
/** Whether the page was hidden at some time. */
let returned = !visible();
document.addEventListener("visibilitychange", () => {
  returned ||= document.visibilityState === "hidden";
  setVisible(document.visibilityState === "visible");
});

createRoot(() => {
  addStore({ reducers: { MESSAGE_CREATE: (d: Message) => isMine(d) && setWrote(true) } });
  // Phones cut the connection of a hidden page, so the missed mentions may come only after the return.
  createEffect(() => {
    if (visible() && returned && session.connection === "ready" && totalMentions()) ask();
  });
});
