// Carries requests across a short interruption, such as a restart of the server, so that nobody sees them fail.
import { DeadConnection, pendingVerdict } from "../core/api/link.ts";

/** A stopping server fails requests for about this long before it closes the gateway. */
const NOTICE_MS = 500;
/** A stopping server, or the proxy of a stopped one, responds with these. */
const UNAVAILABLE = [502, 503, 504];
/** A request that loses this many connections may be the cause itself. */
const MAX_DEAD_CONNECTIONS = 3;
const SHARED_QUEUE = "";
/** Paths whose state no other route sets. The rest share a scope: a community has several routes to the same setting. */
const OWN_SCOPES = [
  /^\/channels\/\d+\/(messages|polls)\/(pins\/)?\d+(?=$|\/reactions|\/answers)/,
  /^\/users\/@me($|\/(settings|favorite-channels\/\d+|notes|relationships|notification-preferences|guilds\/\d+\/settings))/,
  /^\/voice\/remote-status/,
];

/** `interrupted` is the start of an outage, which may still turn out to be short. */
export type Link = "up" | "interrupted" | "down";

let link: Link = "down";
let reconnects = 0;
let interruption: Promise<void> | undefined;
let endInterruption: (() => void) | undefined;
/** For each queue, the last change that others must not overtake. A large change has a queue named after its path. */
const lastChanges = new Map<string, Promise<unknown>>();
let changes = 0;
/** For each scope, the number of the newest repeatable change that has succeeded. */
const lastSaved = new Map<string, number>();
/** The unfinished changes that were cut off, by number. */
const cutOff = new Map<number, { queue: string; sent: Promise<Response> }>();

/** Report a change of the gateway connection. */
export function setLink(next: Link): void {
  link = next;
  if (next === "up") reconnects += 1;
  endInterruption?.();
  interruption = next === "interrupted" ? new Promise((done) => (endInterruption = done)) : undefined;
}

/**
 * Send a request that may safely run twice. If an interruption cuts it off, send it again afterward.
 *
 * `onCutOff` is called before the wait, and returns false to give up.
 */
export async function sendRepeatable(send: () => Promise<Response>, onCutOff?: () => boolean): Promise<Response> {
  for (let count = 1; ; count += 1) {
    const before = reconnects;
    const attempt = send();
    const isCutOff = await attempt.then(
      ({ status }) => UNAVAILABLE.includes(status),
      (error: Error) => error.name !== "AbortError",
    );
    if (!isCutOff || onCutOff?.() === false) return attempt;
    const outcome = await attempt.catch((error: unknown) => error);
    if (outcome instanceof DeadConnection && count <= MAX_DEAD_CONNECTIONS) continue;
    if (link === "up") await new Promise((done) => setTimeout(done, NOTICE_MS));
    await pendingVerdict();
    await interruption;
    if (reconnects === before) return attempt;
  }
}

/** Return a name that two changes share if one could undo the other. */
function scopeOf(path: string): string {
  return OWN_SCOPES.map((pattern) => pattern.exec(path)?.[0]).find(Boolean) ?? "";
}

interface Change {
  path: string;
  isRepeatable: boolean;
  /** Whether it takes seconds to send, like an avatar. It then holds up only changes of the same path. */
  isLarge: boolean;
}

/** Send a change. Those that meet an interruption keep their order, and one that isn't repeatable waits for its end. */
export function sendChange(send: () => Promise<Response>, { path, isRepeatable, isLarge }: Change): Promise<Response> {
  const ownQueues = [SHARED_QUEUE, path];
  const earlier = ownQueues.flatMap((queue) => lastChanges.get(queue) ?? []);
  const verdict = isRepeatable ? undefined : pendingVerdict();
  const number = ++changes;
  const scope = scopeOf(path);
  const isOvertaken = () => (lastSaved.get(scope) ?? 0) > number;
  // A change that waits for a large one must not pass the delay on to all others.
  const chooseQueue = () => (isLarge || lastChanges.has(path) ? path : SHARED_QUEUE);
  const holdLater = (queue: string) => {
    const mine = Promise.allSettled([lastChanges.get(queue), sent]);
    lastChanges.set(queue, mine);
    void mine.then(() => lastChanges.get(queue) === mine && lastChanges.delete(queue));
  };
  const onCutOff = () => {
    const queue = chooseQueue();
    holdLater(queue);
    cutOff.set(number, { queue, sent });
    // A request can hang on a dead connection, and must not undo a change that has overtaken it.
    return !isOvertaken();
  };
  const repeat = async () => {
    // A dead connection cuts off changes together that were made seconds apart.
    const older = [...cutOff].filter(([other, { queue }]) => other < number && ownQueues.includes(queue));
    await Promise.allSettled(older.map(([, change]) => change.sent));
    if (isOvertaken()) throw new DOMException("", "AbortError");
    return send();
  };
  const attempt = () => (cutOff.has(number) ? repeat() : send());
  const run = async () => {
    if (earlier.length) await Promise.all(earlier);
    if (isRepeatable) return sendRepeatable(attempt, onCutOff).finally(() => cutOff.delete(number));
    // Its only attempt must not go into a connection that is in doubt.
    if (verdict) await verdict;
    if (interruption) await interruption;
    return send();
  };
  const sent = run().then((response) => {
    // The others, such as a typing indicator, set nothing that a retry could undo.
    if (response.ok && isRepeatable && !isOvertaken()) lastSaved.set(scope, number);
    return response;
  });
  if (earlier.length || interruption) holdLater(chooseQueue());
  return sent;
}
