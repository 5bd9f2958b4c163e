// The proof with which an operator makes changes in the console, and the question for it.
import { createSignal } from "solid-js";
import { serverNow } from "../../core/time/serverClock.ts";
import { token } from "../users/session.ts";

/** A proof is dropped this long before the server would refuse it. */
const EARLY_MS = 20_000;

let given: { text: string; token: string | null; until: number } | undefined;

/** Return the proof of this session, or "" if there is none. It lives in memory only. */
export const consoleProof = (): string => (given && given.token === token() && serverNow() < given.until ? given.text : "");

export function consoleProofIs(text: string, seconds: number): void {
  given = { text, token: token(), until: serverNow() + seconds * 1000 - EARLY_MS };
}

const [waiting, setWaiting] = createSignal<((proved: boolean) => void)[]>([]);

/** Return whether a change waits for a proof. */
export const proofWanted = (): boolean => waiting().length > 0;

/** Let the console ask for a proof. Return whether the person gave one. */
export const askForProof = (): Promise<boolean> => new Promise((answer) => setWaiting((all) => [...all, answer]));

export function proofAnswered(proved: boolean): void {
  const all = waiting();
  setWaiting([]);
  for (const answer of all) answer(proved);
}
