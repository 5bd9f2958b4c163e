// Installing this page as an app: the browser's offer, and whether the page runs as an app already.
import { createSignal } from "solid-js";
import { isApplePhone } from "../core/shell/ios.ts";
import { media } from "./media.ts";

/** The event of Chromium that stands for its offer. Its dialog opens once for each event. */
interface Offer extends Event {
  prompt(): Promise<{ outcome: "accepted" | "dismissed" }>;
}

const [offer, setOffer] = createSignal<Offer | null>(null);
/** Return whether the browser can ask to install the app. */
export const canInstall = (): boolean => offer() !== null;

// Chromium would otherwise show a bar of its own, at a time of its own.
addEventListener("beforeinstallprompt", (event) => {
  event.preventDefault();
  setOffer(event as Offer);
});
addEventListener("appinstalled", () => setOffer(null));

const standalone = media("(display-mode: standalone)");

/** Return whether the page runs as an installed app. Older iPhones say so in a field of their own. */
export const isApp = (): boolean => standalone() || (navigator as { standalone?: boolean }).standalone === true;

/** Return whether the page runs from the Home Screen of an iPhone or iPad. */
export const isAppleApp = (): boolean => isApp() && isApplePhone(navigator.userAgent, navigator.maxTouchPoints);

// WebKit spares an installed app's login and unsent messages when the disk fills up, but only on request. It never prompts.
if (isAppleApp()) navigator.storage?.persist?.().catch(() => {});

/** Open the browser's dialog. Return whether the person installed the app. Call this in the handler of a click only. */
export async function install(): Promise<boolean> {
  const asked = offer();
  setOffer(null);
  return (await asked?.prompt())?.outcome === "accepted";
}
