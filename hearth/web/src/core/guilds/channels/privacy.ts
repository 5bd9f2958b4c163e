// Translates the "Private channel" switch and its access list to permission overwrites.
import { P } from "../permissions.ts";
import type { Id, Overwrite } from "../../api/types.ts";

/** The user's changes. Everything else follows the saved overwrites, which others may edit meanwhile. */
export interface PrivacyEdit {
  isPrivate?: boolean;
  access?: Record<Id, { type: Overwrite["type"]; allowed: boolean }>;
}

const bitsOf = (overwrites: Overwrite[], id: Id, side: "allow" | "deny") =>
  BigInt(overwrites.find((overwrite) => overwrite.id === id)?.[side] ?? 0);

export const deniesView = (overwrites: Overwrite[], id: Id): boolean =>
  Boolean(bitsOf(overwrites, id, "deny") & P.VIEW_CHANNEL);

export const allowsView = (overwrites: Overwrite[], id: Id): boolean =>
  Boolean(bitsOf(overwrites, id, "allow") & P.VIEW_CHANNEL);

/** Return the overwrites after an edit. Permissions that do not control access stay as they are. */
export function applyPrivacy(saved: Overwrite[], guildId: Id, edit: PrivacyEdit): Overwrite[] {
  const wasPrivate = deniesView(saved, guildId);
  const isPrivate = edit.isPrivate ?? wasPrivate;
  // Private voice channels from Discord also deny CONNECT.
  const mask = P.VIEW_CHANNEL | (wasPrivate ? bitsOf(saved, guildId, "deny") & P.CONNECT : 0n);
  const result = new Map(saved.map((overwrite) => [overwrite.id, overwrite]));

  function set(id: Id, type: Overwrite["type"], state: "allow" | "deny" | "inherit"): void {
    const allow = (bitsOf(saved, id, "allow") & ~mask) | (state === "allow" ? mask : 0n);
    const deny = (bitsOf(saved, id, "deny") & ~mask) | (state === "deny" ? mask : 0n);
    if (allow || deny) result.set(id, { id, type, allow: String(allow), deny: String(deny) });
    else result.delete(id);
  }

  if (isPrivate !== wasPrivate) set(guildId, 0, isPrivate ? "deny" : "inherit");
  for (const [id, { type, allowed }] of Object.entries(edit.access ?? {})) {
    if (isPrivate && allowed !== allowsView(saved, id)) set(id, type, allowed ? "allow" : "inherit");
  }
  return [...result.values()];
}
