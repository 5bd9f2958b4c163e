// Keeps the communities of the last READY, so that the next one brings only what has changed
// (docs/bots/clients.md, "Cached guilds").
import { type GuildParts, PARTS_KEY } from "../core/api/early.ts";

/** Drafts and unsent messages share the storage, which may hold as little as 2.5 million characters. */
export const MAX_STORED_CHARS = 500_000;

export interface SplitReady {
  guilds?: object[];
  /** For each community, its fields by their hash. They are null if the page has them. */
  guild_parts?: Record<string, object | null>[];
}

/** Complete the communities of READY, and return all of their parts. Throws if one of `cached` is damaged. */
export function mergeParts(ready: SplitReady, cached: GuildParts): GuildParts {
  const parts: GuildParts = {};
  ready.guilds?.forEach((guild, index) => {
    for (const [hash, fields] of Object.entries(ready.guild_parts?.[index] ?? {})) {
      // Text is safe from the stores, which change the objects that they get.
      const text = (parts[hash] = fields ? JSON.stringify(fields) : String(cached[hash]));
      if (!text.startsWith("{")) throw new TypeError(hash);
      Object.assign(guild, fields ?? JSON.parse(text));
    }
  });
  return parts;
}

/** Store as many parts as fit for the next page load, unless the session of `token` has ended. */
export function storeParts(token: string, parts: GuildParts): void {
  let room = MAX_STORED_CHARS;
  const fitting = Object.entries(parts).filter(([, text]) => text.length <= room && (room -= text.length) >= 0);
  try {
    if (localStorage.getItem("hearth.token") !== JSON.stringify(token)) return;
    localStorage.setItem(PARTS_KEY, JSON.stringify(Object.fromEntries(fitting)));
  } catch {
    // If the storage is full or blocked, the next page asks for more.
  }
}
