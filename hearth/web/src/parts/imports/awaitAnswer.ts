// Waiting for the answer to a request for old messages. Only administrators get an event about it.
import { onCleanup } from "solid-js";
import { myClaims, type MyClaims } from "../../actions/imports/claims.ts";
import type { Id } from "../../core/api/types.ts";

const LOOK_MS = 4000;

/** Load the person's claims again and again while `waits` is true and the page is visible. */
export function awaitAnswer(guildId: Id, waits: () => boolean, found: (mine: MyClaims) => void): void {
  const timer = setInterval(() => waits() && !document.hidden && myClaims(guildId).then(found, () => {}), LOOK_MS);
  onCleanup(() => clearInterval(timer));
}
