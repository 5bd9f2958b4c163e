// The facts about the person that the service worker needs. Pages leave it in a place that both can read.
import type { Id } from "../api/types.ts";
import type { KeyState } from "../e2ee/types.ts";

/** The token of the session, and the texts in the person's language. */
export interface Person {
  token: string;
  words: { app: string; reply: string; write: string; read: string; news: string; failed: string; answer?: string; decline?: string };
  /** Present once the person has a key or an encrypted conversation. */
  e2ee?: {
    user: Id;
    keys: KeyState;
    channels: Id[];
    /** The names of those conversations' members, for mentions. */
    names: Record<Id, string>;
    /** The words for a message without text. */
    brief: { voice: string; files: string };
  };
}

const CACHE = "hearth.person";
const KEY = "/person";

/** Store the person for the service worker. Null removes them, at the end of a session. */
export async function keepPerson(person: Person | null): Promise<void> {
  if (!person) return void (await caches.delete(CACHE));
  await (await caches.open(CACHE)).put(KEY, new Response(JSON.stringify(person)));
}

/** Return the person who is logged in, or null. */
export async function storedPerson(): Promise<Person | null> {
  try {
    const found = await (await caches.open(CACHE)).match(KEY);
    return found ? ((await found.json()) as Person) : null;
  } catch {
    return null;
  }
}
