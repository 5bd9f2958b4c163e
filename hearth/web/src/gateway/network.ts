// Tests the gateway whenever the browser hints that its socket may have died without a reset.
import type { Connection } from "./socket.ts";
import { Spare } from "./spare.ts";

/** The new network's round trip is unknown. If this is too short, it only costs an unused socket. */
const ASSUMED_ROUND_TRIP_MS = 400;

/** Watch the network and the page's visibility. `current` returns nothing while the user is logged out. */
export function watchNetwork(current: () => Connection | null): void {
  const check = (cause: "new network" | "hint") => {
    const connection = current();
    if (connection) Spare.of(connection).check(cause, ASSUMED_ROUND_TRIP_MS);
  };
  addEventListener("online", () => check("new network"));
  document.addEventListener("visibilitychange", () => {
    if (document.visibilityState === "visible") check("hint");
  });
  // A switch from Wi-Fi to cellular never goes offline. Chromium reports it here, along with each new speed estimate.
  const network = (navigator as { connection?: EventTarget & { type?: string } }).connection;
  let type = network?.type;
  network?.addEventListener("change", () => {
    check(network.type === type ? "hint" : "new network");
    type = network.type;
  });
}
