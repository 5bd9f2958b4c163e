// Keeps the names of emoji, stickers and sounds apart. Discord's API allows duplicates, so the server accepts them.
import { Refusal } from "../../core/api/refusal.ts";
import { community } from "../../i18n/community.ts";

/** Throw if one of `others` has this name already. */
export function requireUniqueName(name: string, others: readonly { name: string | null }[]): void {
  const isTaken = others.some((other) => other.name?.toLowerCase() === name.trim().toLowerCase());
  if (isTaken) throw new Refusal(400, 0, community.nameTaken({ name: name.trim() }));
}
