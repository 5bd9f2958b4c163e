// The server's current name, icon and legal links.
import { createSignal } from "solid-js";
import type { ServerIdentity } from "../../core/api/schema.ts";
import { DEFAULT_IDENTITY, readIdentity } from "../../i18n/identity.ts";
import { keep } from "./kept.ts";

const equals = (a: ServerIdentity, b: ServerIdentity) => JSON.stringify(a) === JSON.stringify(b);

const [identity, setIdentity] = createSignal(readIdentity(), { equals });
export { identity };

export const serverName = (): string => identity().name;

/** Return the URL of the operator's icon, or null if there is none. */
export const serverIcon = (path = "/icon-192.png"): string | null => identity().icon && `${path}?v=${identity().icon}`;

/** Apply the server's identity, and store it for offline starts. */
export function updateIdentity(next: ServerIdentity): void {
  const current = setIdentity({ ...DEFAULT_IDENTITY, ...next });
  keep("identity", equals(current, DEFAULT_IDENTITY) ? null : current);
}
