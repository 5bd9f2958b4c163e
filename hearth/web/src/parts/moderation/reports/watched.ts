// Keeps the lists behind the moderation banners current.
import { createMemo, createSignal } from "solid-js";
import { myCases } from "../../../actions/moderation/cases.ts";
import { afterCrowd } from "../../../actions/users/session.ts";
import type { MyCases } from "../../../core/moderation/cases.ts";
import { versionOf } from "../../../store/moderation/cases.ts";
import { myId } from "../../../store/users/session.ts";
import { calm } from "../../../ui/loaded.ts";
import { isTransient } from "../../../ui/loading/failures.ts";
import { createBackgroundResource } from "../../../ui/loading/resource.ts";

/** Time between two loads of a list that changes often, as during a cleanup. */
export const CALM_MS = 500;

/** The last reply for each list, so that a change of the channel asks for nothing. */
const [known, setKnown] = createSignal<Record<string, { version: string; value: unknown }>>({});

/** Return a list of this person, loaded again when its version changes. `version` is empty if there is none. */
export function watched<T>(name: string, version: () => string, load: () => Promise<T>): () => T | undefined {
  const key = () => `${myId()} ${name}`;
  const due = createMemo(() => (version() !== known()[key()]?.version && version()) || false);
  createBackgroundResource(due, async (now) => {
    const at = key();
    // A notice is not worth an error.
    const value = await afterCrowd(load).catch((error) => (isTransient(error) ? Promise.reject(error) : undefined));
    if (now === version()) setKnown({ ...known(), [at]: { version: now, value } });
  });
  return () => (version() ? (known()[key()]?.value as T | undefined) : undefined);
}

/** Return the user's own reports, bans and notices. */
export function watchMyCases(): () => MyCases | undefined {
  const version = calm(() => versionOf("mine"), CALM_MS);
  return watched("mine", version, myCases);
}
