// Unsaved changes of roles. They outlive the settings page, and follow the changes that other people save.
import { createEffect, createRoot, on } from "solid-js";
import { createStore, produce } from "solid-js/store";
import { type Look, lookOf, merge, same } from "../../../core/guilds/roleDraft.ts";
import type { Id, Role } from "../../../core/api/types.ts";
import { roleSettings } from "../../../i18n/roleSettings.ts";
import { hasLeft } from "../../../store/shell/place.ts";
import { say } from "../../../ui/toast.tsx";
import { lastAudit } from "../../../store/moderation/audit.ts";
import { roles } from "../../../store/guilds/guilds.ts";
import { myId, session } from "../../../store/users/session.ts";

const ROLE_UPDATE = 31;

interface Draft {
  guildId: Id;
  look: Look;
  /** The role as it was when the draft last followed it. */
  before: Look;
  /** Whether somebody else changed the role meanwhile. */
  changed: boolean;
  /** The person who changed the role, if the audit log names one. */
  changedBy: Id | null;
}

const [drafts, setDrafts] = createStore<Record<Id, Draft>>({});
export { drafts };

/** Change parts of a role without saving them. A draft that equals the role is dropped. */
export function edit(guildId: Id, role: Role, change: Partial<Look>): void {
  const now = lookOf(role);
  const look = { ...(drafts[role.id]?.look ?? now), ...change };
  if (same(look, now)) discard(role.id);
  else setDrafts(role.id, { changed: false, changedBy: null, ...drafts[role.id], guildId, look, before: now });
}

export function discard(roleId: Id): void {
  setDrafts(produce((all) => void delete all[roleId]));
}

/** Explain why a role that was being edited has gone, unless the user deleted it here or lost the whole community. */
export function tellIfDeleted(guildId: Id, roleId: Id, name: string): void {
  const remaining = roles[guildId];
  if (remaining && !remaining[roleId] && !hasLeft(roleId)) say(roleSettings.deleted({ name }));
}

function follow(roleId: Id, draft: Draft): void {
  const role = roles[draft.guildId]?.[roleId];
  if (!role) {
    tellIfDeleted(draft.guildId, roleId, draft.before.name);
    return discard(roleId);
  }
  const now = lookOf(role);
  if (same(now, draft.before)) return;
  const look = merge(draft.look, draft.before, now);
  if (same(look, now)) discard(roleId);
  else setDrafts(roleId, { look, before: now, changed: true });
}

createRoot(() => {
  // The next person who logs in must not see them.
  createEffect(() => {
    if (session.phase === "out") for (const id of Object.keys(drafts)) discard(id);
  });
  createEffect(() => {
    for (const [id, draft] of Object.entries(drafts)) follow(id, draft);
  });
  createEffect(
    on(lastAudit, (entry) => {
      const id = entry?.target_id;
      if (entry?.action_type === ROLE_UPDATE && id && drafts[id] && entry.user_id !== myId()) setDrafts(id, "changedBy", entry.user_id ?? null);
    }),
  );
});
