// Finds the drafts that a logout would delete.
import { hasDraftText } from "../../store/messages/outbox.ts";
import { isEditing } from "../../store/messages/targets.ts";
import { uploads } from "../../store/messages/uploads.ts";
import { readAll } from "../../store/shell/kept.ts";
import { myId } from "../../store/users/session.ts";
import { hasFormDrafts } from "../shell/drafts.ts";

/** The stored drafts of all tabs: a composer's text, its files, an edit, a poll, and the title of a forum post. */
const STORED_KINDS = ["draft", "uploads", "edit", "poll", "postTitle"];

/** Return whether there is text or a file that was neither sent nor saved. A full storage leaves drafts only in memory. */
export function hasDrafts(): boolean {
  const stored = STORED_KINDS.flatMap((kind) => Object.values(readAll<unknown>(`${kind}.${myId()}.`)));
  if (stored.some((value) => typeof value !== "string" || value.trim() !== "")) return true;
  return hasDraftText() || uploads.length > 0 || isEditing() || hasFormDrafts();
}
