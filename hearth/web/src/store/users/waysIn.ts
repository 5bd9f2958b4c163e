// The ways in which the logged-in person can log in, and the proof that stands for their password.
import { createSignal } from "solid-js";
import type { Id } from "../../core/api/types.ts";
import { myId, token } from "./session.ts";

export interface Passkey {
  id: Id;
  name: string;
  cred_id: string;
  created_at: string;
  last_used: string | null;
  domain: string;
  /** False if the server has another domain now. */
  usable: boolean;
}

export interface Identity {
  id: Id;
  /** Null if the server no longer has this provider. */
  provider: string | null;
  issuer: string;
  managed?: boolean;
  confirm_by?: string | null;
  created_at: string;
}

export interface WaysIn {
  password: boolean;
  recovery_key?: boolean;
  recovery_key_created_at?: string;
  passkeys: Passkey[];
  identities: Identity[];
  /** The password links that operators have created for this person. */
  operator_resets?: { operator: string; created_at: string }[];
  /** The address of the pages on which passkeys work. */
  passkeyOrigin: string | null;
  ssoOnly?: boolean;
  providers: { id: string; name: string }[];
}

const [known, setKnown] = createSignal<{ of: Id; ways: WaysIn }>();

/** Return the person's ways to log in, once they are loaded. */
export const waysIn = (): WaysIn | undefined => (known()?.of === myId() ? known()?.ways : undefined);

export function waysInAre(of: Id, ways: WaysIn): void {
  setKnown({ of, ways });
}

/** A proof is dropped this long before the server would refuse it. */
const EARLY_MS = 20_000;

const [given, setGiven] = createSignal<{ text: string; token: string | null; methodId?: Id }>();
let expiry: ReturnType<typeof setTimeout> | undefined;

/** Return the proof of this session, or "" if there is none. It lives in memory only. */
export const proof = (): string => (given()?.token === token() ? (given()?.text ?? "") : "");

/** Return the passkey or linked account that gave the proof. */
export const proofMethodId = (): Id | undefined => (proof() ? given()?.methodId : undefined);

export function dropProof(): void {
  setGiven();
}

export function proofIs(text: string, seconds: number, methodId?: Id): void {
  setGiven({ text, token: token(), methodId });
  clearTimeout(expiry);
  expiry = setTimeout(() => setGiven(), seconds * 1000 - EARLY_MS);
}
