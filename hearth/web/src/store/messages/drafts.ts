// The conversations with something unsent in their message box: text, files or a recording.
import { createMemo, createRoot, createSelector } from "solid-js";
import type { Id } from "../../core/api/types.ts";
import { drafts } from "./outbox.ts";
import { uploads } from "./uploads.ts";
import { voiceDrafts } from "./voiceDrafts.ts";

function findDrafts(): Id[] {
  const typed = Object.keys(drafts).filter((id) => drafts[id]?.trim());
  const attached = uploads.flatMap((one) => (one.nonce ? [] : one.channel_id));
  return [...new Set([...typed, ...attached, ...Object.keys(voiceDrafts)])];
}

/** Most keystrokes leave this unchanged, and so update no list. */
export const draftIds = createRoot(() => createMemo(findDrafts, [], { equals: (a, b) => a.join() === b.join() }));

export const hasDraft = createRoot(() => createSelector(draftIds, (id: Id, ids) => ids.includes(id)));
