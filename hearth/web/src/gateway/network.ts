// Turns the browser's events into doubts about the connection.
import { type Doubt, doubt, setMonitor } from "../core/api/link.ts";
import { deviceNow } from "../core/time/serverClock.ts";
import { checkWithoutGateway, type Monitor } from "./monitor.ts";

const TICK_MS = 1000;
/** A longer gap between two ticks means that the device slept. Browsers may wake a hidden page only once a minute. */
const MAX_GAP_MS = { visible: 4000, hidden: 90_000 };

/** Watch the network, the page's lifecycle and the clock. `current` returns nothing while the user is logged out. */
export function watchNetwork(current: () => Monitor | undefined): void {
  const check = (cause: Doubt) => {
    const monitor = current();
    if (monitor) monitor.check(cause);
    else checkWithoutGateway(cause);
  };
  setMonitor({ check, verdict: () => current()?.verdict });

  addEventListener("online", () => doubt("new network"));
  addEventListener("offline", () => doubt("hint"));
  // A switch from Wi-Fi to cellular never goes offline. Chromium reports it here, along with each new speed estimate.
  const network = (navigator as { connection?: EventTarget & { type?: string } }).connection;
  let type = network?.type;
  network?.addEventListener("change", () => {
    const isNew = network.type !== type && network.type !== "none";
    type = network.type;
    doubt(isNew ? "new network" : "hint");
  });

  // The monotonic clock stands still while some devices sleep.
  let tickedAt = deviceNow();
  const wake = () => {
    tickedAt = deviceNow();
    doubt("wake");
  };
  document.addEventListener("visibilitychange", () => document.visibilityState === "visible" && wake());
  document.addEventListener("resume", wake);
  addEventListener("pageshow", (event) => event.persisted && wake());
  setInterval(() => {
    if (Math.abs(deviceNow() - tickedAt) > MAX_GAP_MS[document.visibilityState]) wake();
    tickedAt = deviceNow();
    current()?.tick();
  }, TICK_MS);
}
