// Decides when a hint about the app fits: after a message, a mention or a call.
import { createEffect, createRoot, createSignal, on } from "solid-js";
import { obstacle } from "../../../actions/notifications/push.ts";
import { isApplePhone } from "../../../core/shell/ios.ts";
import type { Message } from "../../../core/api/types.ts";
import { wanted } from "../../../store/notifications/alertPrefs.ts";
import { addStore } from "../../../store/index.ts";
import { messages } from "../../../store/messages/messages.ts";
import { pastHints, setPastHints } from "../../../store/shell/prefs.ts";
import { totalMentions } from "../../../store/notifications/reads.ts";
import { myId, session } from "../../../store/users/session.ts";
import { canInstall, isApp } from "../../../ui/install.ts";
import { touch } from "../../../ui/media.ts";
import { isOfferDue, snoozeOffer } from "../../../store/notifications/offer.ts";
import { ringing } from "../../../store/voice/voice.ts";

export type Hint = "install" | "notify";

/** Whether this is an iPhone or iPad, where only the person can install an app. */
export const byHand = isApplePhone(navigator.userAgent, navigator.maxTouchPoints);

/** Return whether a message was written by the person. The message that tells of their arrival is none. */
export const isMine = (message: Message) => message.author.id === myId() && (message.type === 0 || message.type === 19);

const [wrote, setWrote] = createSignal(Object.values(messages).some(isMine));
const [asking, setAsking] = createSignal(false);
/** Whether the person has answered an offer during this visit. One hint is enough. */
const [asked, setAsked] = createSignal(false);

/** iPhones have no permission to ask for until the app is installed. */
const permission = (): NotificationPermission => (obstacle() === "home" && !isApp() ? "default" : obstacle() ? "denied" : Notification.permission);

/** Return the hint to show now, or null. */
export function currentHint(): Hint | null {
  if (asking()) return "notify";
  if (asked()) return null;
  const fits = wrote() && touch() && !isApp() && (byHand || canInstall());
  return fits && !pastHints().includes("install") ? "install" : null;
}

/** Remove the hint to install for good, or the offer of notifications for some days. */
export function endHint(hint: Hint): void {
  if (hint === "install") return setPastHints([...new Set([...pastHints(), hint])]);
  snoozeOffer();
  setAsked(true);
  setAsking(false);
}

const ask = () => setAsking(isOfferDue(permission()));

createRoot(() => {
  addStore({ reducers: { MESSAGE_CREATE: (d: Message) => isMine(d) && setWrote(true) && ask() } });
  createEffect(() => {
    if (session.connection === "ready" && isOfferDue(permission()) && (wrote() || totalMentions() || ringing().length)) ask();
  });
  createEffect(on(wanted, () => setAsking(false), { defer: true }));
});
