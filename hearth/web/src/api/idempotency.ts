// Gives each request a key, and keeps it until the outcome is known. The server runs a key only once.
import { Refusal } from "../core/api/refusal.ts";
import { makeNonce } from "../core/api/snowflake.ts";
import { serverNow } from "../core/time/serverClock.ts";
import { storage } from "../core/shell/storage.ts";

/** A logout clears everything with the prefix "hearth.". */
const STORAGE_KEY = "hearth.requestKeys";
const MAX_KEYS = 100;
/** With these, the server says what became of an earlier attempt. The next one is then deliberate. */
const CONCLUSIVE_STATUSES = [404, 409, 422];
/** Even a short hash would let someone test guesses of these fields. */
const SECRET_FIELDS = /password|secret|token/;
/** These use up a one-time proof or end the session, so a second attempt would fail with a misleading error. */
const SINGLE_USE_PATHS =
  /^\/(auth\/|console\/proof|users\/@me\/(mfa\/(totp|webauthn)|sso|proofs|recovery-key|security\/secure|delete|disable))/;
/** These are frequent, and a late copy would be outdated. */
const TRANSIENT_PATHS = /\/(typing|ring)$/;

type Entry = [hash: number, key: string];

/** Stands in for a storage that is full or blocked. */
let fallback: Entry[] | undefined;

function load(): Entry[] {
  try {
    return fallback ?? (JSON.parse(storage().getItem(STORAGE_KEY) ?? "[]") as Entry[]);
  } catch {
    return [];
  }
}

function save(entries: Entry[]): void {
  try {
    if (entries.length) storage().setItem(STORAGE_KEY, JSON.stringify(entries));
    else storage().removeItem(STORAGE_KEY);
    fallback = undefined;
  } catch {
    fallback = entries;
  }
}

function describe(field: string, value: unknown): unknown {
  if (SECRET_FIELDS.test(field)) return undefined;
  if (value instanceof FormData) return [...value];
  return value instanceof Blob ? [value.type, value.size] : value;
}

/** Return an FNV-1a hash. Pages on plain HTTP have no Web Crypto. */
function hashOf(identity: unknown): number {
  const text = JSON.stringify(identity, describe);
  let hash = 0x811c9dc5;
  for (let i = 0; i < text.length; i += 1) hash = Math.imul(hash ^ text.charCodeAt(i), 0x01000193);
  return hash;
}

/** Return whether a request gets a key, which makes it safe to repeat. */
export function takesKey(method: string, path: string): boolean {
  return method === "POST" && !SINGLE_USE_PATHS.test(path) && !TRANSIENT_PATHS.test(path);
}

/** Return a key that no request has used. It is also a valid nonce. */
export const newKey = (): string => makeNonce(Math.floor(serverNow()), Math.random);

/** Call `send` with a new key, or with that of an equal `identity` whose outcome is unknown, in any tab. */
export async function withKey<T>(identity: unknown, send: (key: string, isResubmitted: boolean) => Promise<T>): Promise<T> {
  const hash = hashOf(identity);
  const earlier = load().find((entry) => entry[0] === hash);
  const key = earlier?.[1] ?? newKey();
  const release = () => save(load().filter((entry) => entry[1] !== key));
  if (!earlier) save([...load().slice(1 - MAX_KEYS), [hash, key]]);
  try {
    const result = await send(key, earlier !== undefined);
    release();
    return result;
  } catch (error) {
    // Any other rejection, such as a rate limit, says nothing about the attempts before it.
    if (error instanceof Refusal && CONCLUSIVE_STATUSES.includes(error.status)) release();
    throw error;
  }
}
