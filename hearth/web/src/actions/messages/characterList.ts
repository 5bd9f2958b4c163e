// Loads the user's characters. Without them, nobody can tell a prefix from text.
import { request } from "../../api/client.ts";
import type { OwnCharacter } from "../../core/api/types.ts";
import { isGuestPage } from "../../core/shell/storage.ts";
import { characterChanges, isListCurrent, noteLoaded } from "../../store/messages/characters.ts";
import { fresh } from "../shell/fresh.ts";

export async function loadCharacters(): Promise<void> {
  noteLoaded(await fresh(() => request<OwnCharacter[]>("GET", "/users/@me/characters"), characterChanges));
}

/** Wait until every prefix is known, or throw. A draft must not be posted earlier, or it could get the wrong speaker. */
export async function requirePrefixes(): Promise<void> {
  // Before READY, an empty list proves nothing: another device may have created the first character.
  if (!isListCurrent() && !isGuestPage) await loadCharacters();
}
