// Passkeys and single sign-on: logging in, proofs in place of the password, and the own ways to log in.
import { request } from "../../api/client.ts";
import { createCredential, getCredential } from "../../core/users/passkeys.ts";
import { Refusal } from "../../core/api/refusal.ts";
import { addFieldWords } from "../../core/api/refusals.ts";
import type { ClaimLinkStatusObject, PasskeyAssertionForm, ProofObject } from "../../core/api/schema.ts";
import type { Id } from "../../core/api/types.ts";
import { signIn as text } from "../../i18n/signIn.ts";
import { awaited, wanted } from "../../store/oauth/awaited.ts";
import { carryOver } from "../../store/shell/carried.ts";
import { keep, read } from "../../store/shell/kept.ts";
import { myId, session } from "../../store/users/session.ts";
import { proofIs, type WaysIn, waysInAre } from "../../store/users/waysIn.ts";
import { discardIfObsolete, isDefiniteRefusal, syncPasskeys, whileAdding } from "./passkeySignals.ts";
import { enter, LOGGED_OUT, type LoggedIn, registration, type Ticket } from "./session.ts";

addFieldWords(text.refused);

const PASSKEYS = "/users/@me/mfa/webauthn/credentials";
const IDENTITIES = "/users/@me/sso/identities";

function post<T>(path: string, body: object = {}): Promise<T> {
  return request<T>("POST", path, { body });
}

/** Return whether the link for a new operator can still create an account. */
export function checkClaimLink(claim: string): Promise<ClaimLinkStatusObject> {
  return request("POST", "/auth/claim/check", { body: { claim } });
}

/** Load the ways in which the person can log in, and those that the server offers. */
export async function loadWaysIn(): Promise<void> {
  const me = myId();
  const [own, server] = await Promise.all([request<WaysIn>("GET", "/users/@me/ways-in"), registration()]);
  waysInAre(me, { ...own, passkeyOrigin: server.passkey_origin, providers: server.providers, ssoOnly: server.sso_only });
}

/** The channel on which a popup returns its proof. Providers cut the link to the opener. */
const PROOFS = "hearth.proofs";

async function keepProof(path: string, body: object, inPopup = false): Promise<void> {
  const reply = await post<ProofObject>(path, body);
  proofIs(reply.proof, reply.expires_in, reply.method_id);
  if (inPopup) new BroadcastChannel(PROOFS).postMessage(reply);
}

// Passkeys

/** Get a challenge, let the browser answer it, and return the body of the second request. */
async function answered(path: string, ask: typeof getCredential, body?: object): Promise<PasskeyAssertionForm> {
  const { ticket, challenge } = await post<{ ticket: string; challenge: string }>(path, body);
  try {
    return { ticket, credential: await ask(challenge) };
  } catch (error) {
    // Browsers don't tell whether the person cancelled or had no passkey.
    throw new Refusal(400, 0, (error as Error).name === "InvalidStateError" ? text.refused.PASSKEY_EXISTS : text.noPasskey);
  }
}

/** Send the browser's answer. If the server rejects it, the device drops a passkey that can never work. */
async function submit<T>(answer: PasskeyAssertionForm, send: (answer: PasskeyAssertionForm) => Promise<T>): Promise<T> {
  try {
    return await send(answer);
  } catch (error) {
    if (isDefiniteRefusal(error)) void discardIfObsolete(answer.credential);
    throw error;
  }
}

/** Log in with a passkey. Return a ticket if the account also needs a code. */
export async function logInWithPasskey(): Promise<Ticket | null> {
  const answer = await answered("/auth/passwordless/start", getCredential);
  return enter(await submit(answer, (body) => post<LoggedIn>("/auth/conditional/finish", { ...body, undelete: true })));
}

/** Let the person create the passkey of a new account, if the server would accept that account. */
export function createFirstPasskey(username: string, { global_name, invite, claim }: Signup & { global_name?: string }): Promise<PasskeyAssertionForm> {
  return answered("/auth/passwordless/register/start", createCredential, { username, global_name, invite, claim });
}

export async function proveWithPasskey(): Promise<void> {
  const answer = await answered("/users/@me/proofs/passkey/start", getCredential);
  await submit(answer, (body) => keepProof("/users/@me/proofs/passkey", body));
}

export async function addPasskey(name: string, password: string): Promise<void> {
  await whileAdding(async () => {
    const answer = await answered(PASSKEYS, createCredential, { password });
    await submit(answer, (body) => post(PASSKEYS, { name, ...body }));
  });
  await loadWaysIn();
}

/** Replace the recovery key, and return the new one. */
export async function createRecoveryKey(password: string): Promise<string> {
  return (await post<{ recovery_key: string }>("/users/@me/recovery-key", { password })).recovery_key;
}

export async function renamePasskey(id: Id, name: string): Promise<void> {
  await request("PATCH", `${PASSKEYS}/${id}`, { body: { name } });
  await loadWaysIn();
}

export async function deletePasskey(id: Id, password: string): Promise<void> {
  await request("DELETE", `${PASSKEYS}/${id}`, { body: { password } });
  void syncPasskeys();
  await loadWaysIn();
}

// Single sign-on

/** The values that an entry page adds to a new account. */
export interface Signup {
  invite?: string;
  claim?: string;
  guild_creators?: string;
}

/** This browser keeps these values while the person is at a provider. Without the ticket, the provider's answer is worthless. */
export interface Visit extends Signup {
  purpose: "login" | "link" | "proof";
  ticket: string;
  /** The provider's name. */
  name: string;
  /** The page where the visit began. */
  from: string;
  /** The page to which a login leads. */
  to?: string;
  inPopup?: boolean;
  /** Whether this login follows a signup whose response was lost. */
  afterSignup?: boolean;
}

/** In the storage of all windows, because some providers send a link by mail. */
const VISIT = "visit";

/** The `state` of the last finished visit, which a provider sends again after Back. */
const FINISHED_STATE = "finishedVisit";
/** Browsers don't report a canceled redirect, so the buttons work again after this time. */
const REDIRECT_TIMEOUT_MS = 15_000;

type VisitOptions = Partial<Omit<Visit, "purpose" | "ticket">> & { password?: string; popup?: Window | null };

let isRedirecting = false;

/** Leave the page for a provider. To `link` an account, give the password. A login stays pending during the redirect. */
export async function visit(provider: { id: string; name: string }, purpose: Visit["purpose"], options: VisitOptions = {}): Promise<void> {
  if (options.popup) return startVisit(provider, purpose, options);
  // A second ticket would replace the one that the provider is about to answer.
  if (isRedirecting) return;
  isRedirecting = true;
  try {
    await startVisit(provider, purpose, options);
  } catch (error) {
    isRedirecting = false;
    throw error;
  }
  const returned = new Promise((done) => {
    // Back can restore this page with its state.
    addEventListener("pageshow", done, { once: true });
    setTimeout(done, REDIRECT_TIMEOUT_MS);
  }).then(() => (isRedirecting = false));
  if (purpose === "login") await returned;
}

async function startVisit(provider: { id: string; name: string }, purpose: Visit["purpose"], { password, popup, ...signup }: VisitOptions): Promise<void> {
  const started = await post<{ url: string; redirect_uri: string; ticket: string }>(
    purpose === "login" ? "/auth/sso/start" : "/users/@me/sso/start",
    { provider: provider.id, purpose, password, force_login: read(LOGGED_OUT, false) },
  );
  const { origin } = new URL(started.redirect_uri);
  if (origin !== location.origin) throw new Refusal(400, 0, text.elsewhere({ address: origin }));
  const from = location.pathname + location.search + location.hash;
  keep(VISIT, { purpose, ticket: started.ticket, name: provider.name, from, to: awaited() || wanted.path, inPopup: !!popup, ...signup } satisfies Visit);
  if (popup) return popup.location.replace(started.url);
  // Forms that asked for a proof are still filled in afterwards.
  if (purpose === "proof") carryOver();
  location.assign(started.url);
}

/** Get a proof in a popup if possible, so that a change that waits on this page isn't lost. */
export async function proveInPopup(provider: { id: string; name: string }): Promise<void> {
  // An installed app's popups may not share its storage.
  const popup = matchMedia("(display-mode: standalone)").matches ? null : window.open("", "_blank", "width=520,height=720");
  const channel = new BroadcastChannel(PROOFS);
  channel.onmessage = ({ data }) => {
    proofIs(data.proof, data.expires_in, data.method_id);
    channel.close();
  };
  await visit(provider, "proof", { popup }).catch((error) => {
    popup?.close();
    throw error;
  });
}

/** Return whether a logged-in user has reached the callback page again, by a reload or with Back. */
export function isRepeatedCallback(query: URLSearchParams): boolean {
  return session.phase !== "out" && (!query.toString() || query.get("state") === read<string | undefined>(FINISHED_STATE, undefined));
}

/** Return the visit that this browser began, once. */
export function takeVisit(): Visit | null {
  const found = read<Visit | null>(VISIT, null);
  keep(VISIT, null);
  if (found?.to) wanted.path = found.to;
  return found;
}

/** A person whom the provider knows, and who has no account here. */
export interface Newcomer {
  ticket: string;
  mode: "open" | "invite" | "closed";
  username: string;
  global_name: string | null;
}

/** Finish a visit with the query that the provider sent. Return what a log-in still needs, if anything. */
export async function finishVisit(
  { purpose, ticket, inPopup }: Visit, provider: string, query: URLSearchParams,
): Promise<{ second?: Ticket | null; newcomer?: Newcomer }> {
  const body = { ticket, provider, code: query.get("code"), state: query.get("state") ?? "", iss: query.get("iss") };
  // If this account is refused, the next attempt must be able to choose another one.
  keep(LOGGED_OUT, true);
  if (purpose === "login") {
    const { login, newcomer } = await post<{ login?: LoggedIn; newcomer?: Newcomer }>("/auth/sso/finish", { ...body, undelete: true });
    keep(FINISHED_STATE, body.state);
    if (login) keep(LOGGED_OUT, null);
    return { second: login && enter(login), newcomer };
  }
  await (purpose === "link" ? post(IDENTITIES, body) : keepProof("/users/@me/proofs/sso", body, inPopup));
  keep(FINISHED_STATE, body.state);
  keep(LOGGED_OUT, null);
  return {};
}

/** Create the account of a newcomer, and log in. */
export async function registerNewcomer({ ticket, global_name }: Newcomer, username: string, { invite, claim, guild_creators }: Signup): Promise<void> {
  enter(await post("/auth/sso/register", { ticket, username, global_name, invite, claim, guild_creators }));
  keep(LOGGED_OUT, null);
}

/** Log in to the account of a signup whose response was lost. Its ticket is spent, so the provider must vouch again. */
export function logInAfterSignup(provider: string, { name, from, invite, claim, guild_creators }: Visit): Promise<void> {
  return visit({ id: provider, name }, "login", { from, invite, claim, guild_creators, afterSignup: true });
}

export async function unlink(id: Id, password: string): Promise<void> {
  await request("DELETE", `${IDENTITIES}/${id}`, { body: { password } });
  await loadWaysIn();
}
