// Carries requests across a short interruption, such as a restart of the server, so that nobody sees them fail.

/** A stopping server fails requests for about this long before it closes the gateway. */
const NOTICE_MS = 500;
/** A stopping server, or the proxy of a stopped one, responds with these. */
const UNAVAILABLE = [502, 503, 504];

/** `interrupted` is the start of an outage, which may still turn out to be short. */
export type Link = "up" | "interrupted" | "down";

let link: Link = "down";
let reconnects = 0;
let interruption: Promise<void> | undefined;
let endInterruption: (() => void) | undefined;
/** The last change that others must not overtake. */
let lastChange: Promise<unknown> | undefined;
let changes = 0;
/** The number of the newest change that has succeeded. */
let lastSaved = 0;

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
  for (;;) {
    const before = reconnects;
    const attempt = send();
    const isCutOff = await attempt.then(
      ({ status }) => UNAVAILABLE.includes(status),
      (error: Error) => error.name !== "AbortError",
    );
    if (!isCutOff || onCutOff?.() === false) return attempt;
    if (link === "up") await new Promise((done) => setTimeout(done, NOTICE_MS));
    await interruption;
    if (reconnects === before) return attempt;
  }
}

/** Send a change. Those that meet an interruption keep their order, and one that isn't repeatable waits for its end. */
export function sendChange(send: () => Promise<Response>, isRepeatable: boolean): Promise<Response> {
  const earlier = lastChange;
  const number = ++changes;
  const holdLater = () => {
    const mine = Promise.allSettled([lastChange, sent]);
    lastChange = mine;
    void mine.then(() => lastChange === mine && (lastChange = undefined));
  };
  const onCutOff = () => {
    holdLater();
    // A request can hang on a dead connection, and must not undo a change that has overtaken it.
    return lastSaved < number;
  };
  const run = async () => {
    if (earlier) await earlier;
    if (isRepeatable) return sendRepeatable(send, onCutOff);
    if (interruption) await interruption;
    return send();
  };
  const sent = run().then((response) => {
    if (response.ok) lastSaved = Math.max(lastSaved, number);
    return response;
  });
  if (earlier || interruption) holdLater();
  return sent;
}
