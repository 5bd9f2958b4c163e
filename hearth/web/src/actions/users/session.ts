// Logging in and out, the gateway connection in between, and the own account.
import { batch } from "solid-js";
import { abortChanges, type Options, replaceToken, request, useToken, whenAnswered, whenChanging } from "../../api/client.ts";
import { type Link, setLink } from "../../api/interruption.ts";
import { revoke } from "../../api/revocation.ts";
import { onLink } from "../../core/api/link.ts";
import { isFinalRefusal, Refusal } from "../../core/api/refusal.ts";
import { resyncClock, sampleClock } from "../../core/time/serverClock.ts";
import { explainingCode, kindOfCode } from "../../core/users/codes.ts";
import { userIdOf } from "../../core/users/tokens.ts";
import { Connection } from "../../gateway/socket.ts";
import type { AuthSession, OwnUser } from "../../core/api/types.ts";
import { gateway } from "../../i18n/gateway.ts";
import { ALERT_DEVICE, wanted } from "../../store/notifications/alertPrefs.ts";
import { eraseKeys, resetKeyStatus } from "../../store/e2ee/keys.ts";
import { apply } from "../../store/index.ts";
import { carried } from "../../store/shell/carried.ts";
import { forget, keep, read, watchOtherTabs } from "../../store/shell/kept.ts";
import * as outbox from "../../store/messages/outbox.ts";
import { DEVICE } from "../../store/shell/prefs.ts";
import { serverConfig } from "../../store/shell/serverConfig.ts";
import { detectFreeze } from "../../store/users/idle.ts";
import { duringRotation, forgetReplaced, isRotating, noteReplaced, rotationsSettled, successorOf } from "../../store/users/rotation.ts";
import { ALERT_MARKS, noteOwnChange } from "../../store/users/securityAlerts.ts";
import * as store from "../../store/users/session.ts";
import { VOICE_DEVICE } from "../../store/voice/voiceDevice.ts";
import { dropHeldEvents, openEvent, prepareOpener } from "../e2ee/transport.ts";
import { flushMarks, reconcileMarks, resetMarks } from "../notifications/readMarks.ts";
import { startRecounts } from "../notifications/recount.ts";
import { flush } from "../messages/send.ts";
import { recheckProxyLogin, suspectProxyLogin, watchProxyLogin } from "../shell/proxyLogin.ts";
import "./strangers.ts";
import { dropFiles } from "../../store/messages/files.ts";
import { dropShared } from "../../core/messages/shared.ts";
import { watchNetwork } from "../../gateway/network.ts";
import { reservePool } from "../../gateway/pool.ts";
import { isGuestPage } from "../../core/shell/storage.ts";
import { keepPerson } from "../../core/notifications/person.ts";

export let connection: Connection | null = null;

// After a long outage, the gateway's next attempt may be 15 seconds away. An answer to any request ends the pause.
whenAnswered(() => {
  connection?.hurry();
  recheckProxyLogin();
});
whenChanging(noteOwnChange);

/** Set while a request may have replaced the token without a response. It's stored, so that other tabs and a reload can say so. */
const UNANSWERED = "unansweredChange";

/** Log in with the token that this browser has stored, if any. */
export function resume(): void {
  watchNetwork(() => connection?.monitor);
  reservePool();
  watchProxyLogin();
  onLink("silent", () => store.setSilent(true));
  onLink("recovered", () => {
    store.setSilent(false);
    flush();
  });
  for (const token of revoking()) void finishLogout(token);
  const kept = store.token();
  if (kept) return start(kept);
  if (read(UNANSWERED, false)) store.ended(gateway.changeUnanswered);
  void forgetEnded();
}

const UPDATE_VOICE_STATE = 4;

/** Send a gateway command. A guest has only one. */
export function command(op: number, d: unknown): void {
  if (!isGuestPage || op === UPDATE_VOICE_STATE) connection?.send(op, d);
}

/** Time after which a silent server counts as away. */
const SILENT_MS = 4000;
/** How long READY may have waited for the scripts to load. */
const MAX_READY_AGE_MS = 30_000;

/** Show what this browser knows, if the server does not answer at the start. */
function recall(): void {
  if (store.session.phase === "coming" && !isGuestPage) import("../shell/offline.ts").then((offline) => offline.recall()).catch(() => {});
}

/** How long an interruption stays unseen, on top of the wait that a large server asks for. */
const GRACE_MS = 5000;
let graceTimer: ReturnType<typeof setTimeout> | undefined;

function linkIs(link: Link): void {
  clearTimeout(graceTimer);
  if (link === "interrupted") graceTimer = setTimeout(endGrace, GRACE_MS + (connection?.machine.crowdMs() ?? 0));
  setLink(link);
  store.setInterrupted(link === "interrupted");
}

function endGrace(): void {
  linkIs("down");
  suspectProxyLogin();
}

let crowd: Promise<unknown> = Promise.resolve();

/** Send a request that nobody is waiting for: after a restart's crowd, and one at a time, so that all share one connection. */
export function afterCrowd<T>(send: () => T | Promise<T>): Promise<T> {
  const sent = crowd.then(send);
  crowd = sent.catch(() => {});
  return sent;
}

/** Whether this page replaces one that was connected. It may be hidden, and must still notify. */
const wasConnected = carried("connected", () => true);

function start(token: string): void {
  connection?.stop();
  linkIs("down");
  if (token !== store.token()) forgetReplaced();
  useToken(token, lost);
  store.began(token);
  setTimeout(recall, SILENT_MS);
  if (!isGuestPage) startRecounts();
  let isFirst = true;
  connection = new Connection(token, {
    dispatch(name, d) {
      detectFreeze();
      const resumed = name === "RESUMED" ? (d as store.Resumed) : null;
      const mayHaveRestarted = name === "READY" ? !isFirst : resumed !== null && !resumed.now;
      if (mayHaveRestarted && connection) crowd = connection.waitForTurn("request");
      isFirst &&= name !== "READY";
      if (name === "READY" || name === "RESUMED") resyncClock();
      // The token still works, so an unanswered change was never made.
      if (name === "READY" && !isRotating()) keep(UNANSWERED, null);
      // The version is the server's time. Mutes and statuses need it before the first response arrives.
      if (name === "READY") sampleClock((d as { read_state?: { version: number } }).read_state?.version ?? NaN, MAX_READY_AGE_MS);
      if (resumed) sampleClock(resumed.now ?? resumed.server?.now ?? NaN, MAX_READY_AGE_MS);
      // In one step: files that come back must find the message that waits for them.
      openEvent(name, d, () => batch(() => {
        if (name === "READY") outbox.restore((d as { user: { id: string } }).user.id);
        apply(name, d);
        reconcileMarks(name, d);
      }));
      if (name === "READY" || name === "RESUMED") flush();
      if (name === "READY") void prepareOpener();
      // Sessions survive a restart, which may have changed the config file.
      if (resumed?.server) apply("SERVER_CONFIG_UPDATE", resumed.server.config);
      else if (resumed && mayHaveRestarted) afterCrowd(() => request("GET", "/users/@me/server-config")).then((config) => apply("SERVER_CONFIG_UPDATE", config), () => {});
    },
    state(state) {
      batch(() => {
        // A refused token may be about to be replaced, so "over" also begins as an interruption.
        if (state === "ready") linkIs("up");
        else if (store.session.connection === "ready") linkIs(navigator.onLine ? "interrupted" : "down");
        store.connectionIs(state);
      });
      if (state !== "waiting") return;
      recall();
      // A restart must not cost the server one more request from each page.
      if (!store.session.isInterrupted) suspectProxyLogin();
    },
    void: (reason) => (reason === gateway.loggedOut ? void lost() : end(reason)),
  });
  if (wasConnected) connection.connect();
  resetMarks(connection);
}

/** End the session because the server no longer accepts the token, unless a tab of this browser has replaced it. */
export async function lost(): Promise<void> {
  const refused = store.token();
  await rotationsSettled();
  followRotation();
  if (refused && store.token() === refused) end(read(UNANSWERED, false) ? gateway.changeUnanswered : gateway.loggedOut);
}

/** Continue the session with a new token. The page keeps its state, and a call rejoins as after any reconnect. */
function continueWith(token: string): void {
  replaceToken(token);
  store.tokenIs(token);
  connection?.replaceToken(token);
}

function followRotation(): void {
  const successor = successorOf(store.token() ?? "");
  if (successor) continueWith(successor);
}

watchOtherTabs(() => store.TOKEN, followRotation);

/** Send a request whose response may replace the token. The server can refuse the old token before that response arrives. */
export function rotateToken<T extends { token?: string }>(send: (options: Options) => Promise<T>): Promise<T> {
  return duringRotation(async () => {
    const wasUnanswered = read<true | null>(UNANSWERED, null);
    keep(UNANSWERED, true);
    const reply = await send({ rotatesToken: true }).catch((error: unknown) => {
      if (isFinalRefusal(error)) keep(UNANSWERED, wasUnanswered);
      throw error;
    });
    keep(UNANSWERED, null);
    const old = store.token();
    if (reply.token && old) {
      noteReplaced(old);
      continueWith(reply.token);
    }
    return reply;
  });
}

/** The place of the last refused token, until the server has said whether somebody ended its session. */
const REFUSED = "refused";

/** Delete everything that this browser keeps if somebody ended its session, such as that of a lost laptop. */
async function forgetEnded(): Promise<void> {
  const token = read<string | null>(REFUSED, null);
  if (!token) return;
  try {
    const { ended, reason } = await request<{ ended: boolean; reason?: string }>("POST", "/auth/sessions/ended", { body: { token } });
    keep(REFUSED, null);
    // Another window may have logged in meanwhile.
    const current = read<string | null>(store.TOKEN, null);
    const user = userIdOf(token);
    if (reason === "device_logout" && user && user !== userIdOf(current)) eraseKeys(user);
    if (ended && !current) await clean();
  } catch {
    // Without an answer, the next start asks again.
  }
}

/** Delete drafts, unsent messages and files, and all settings that do not belong to the device. */
async function clean(): Promise<void> {
  forget(REVOKING, ALERT_MARKS, ...DEVICE, ...VOICE_DEVICE, ...ALERT_DEVICE);
  // These belong to the browser's account.
  if (isGuestPage) return;
  await dropFiles(() => true);
  await dropShared();
}

function end(reason: string): void {
  const refused = reason && !isGuestPage ? store.token() : null;
  const stored = read<string | null>(store.TOKEN, null);
  // A frozen tab may hear of its session's end only after another tab has logged in or changed the password.
  const isReplaced = stored !== store.token();
  connection?.stop();
  connection = null;
  linkIs("down");
  resetMarks(null);
  dropHeldEvents();
  useToken(null);
  batch(() => {
    outbox.leave();
    store.ended(reason);
    resetKeyStatus();
  });
  if (isReplaced) keep(store.TOKEN, stored);
  // The service worker's copy of the DM key must not outlast the session.
  if (!isGuestPage && !(isReplaced && stored)) keepPerson(null).catch(() => {});
  if (!refused) return;
  keep(REFUSED, refused);
  void forgetEnded();
}

export interface Ticket {
  ticket: string;
  backup: boolean;
}

export interface LoggedIn {
  token?: string;
  mfa?: boolean;
  ticket?: string;
  backup?: boolean;
}

/** Log in with username and password. Return a ticket if the account also needs a code. */
export async function logIn(login: string, password: string): Promise<Ticket | null> {
  return enter(await request("POST", "/auth/login", { body: { login, password, undelete: true } }));
}

/** End the session of another account that this browser holds, perhaps in another tab. Nobody could log it out later. */
function endOtherAccount(token: string): void {
  const earlier = read<string | null>(store.TOKEN, null);
  if (!earlier || userIdOf(earlier) === userIdOf(token)) return;
  // Its drafts stay, because nobody was asked about them.
  if (store.token()) end("");
  keep(REVOKING, [...revoking(), earlier]);
  void finishLogout(earlier);
}

/** Begin the session of a log-in's reply. Return a ticket instead if the account also needs a code. */
export function enter(reply: LoggedIn): Ticket | null {
  if (reply.token) {
    endOtherAccount(reply.token);
    keep(UNANSWERED, null);
    start(reply.token);
    return null;
  }
  return { ticket: reply.ticket ?? "", backup: reply.backup ?? true };
}

/** Finish a log-in with a code of the authenticator app, or with a recovery code. */
export async function logInWithCode(ticket: string, code: string): Promise<void> {
  const how = kindOfCode(code) === "totp" ? "totp" : "backup";
  const body = { ticket, code: code.trim() };
  enter(await explainingCode(code, request<LoggedIn>("POST", `/auth/mfa/${how}`, { body })));
}

export interface Registration {
  /** The people who may create an account on this server. */
  mode: "open" | "invite" | "closed";
  /** Whether the server sends e-mail. */
  mail: boolean;
  /** The address of the pages on which passkeys work. */
  passkey_origin: string | null;
  providers: Provider[];
  sso_only?: boolean;
}

/** A provider of single sign-on. `mode` says which of its people may create an account. */
export interface Provider {
  id: string;
  name: string;
  mode: Registration["mode"];
}

/** Return what this server offers to people who are not logged in. */
export function registration(): Promise<Registration> {
  return request("GET", "/auth/registration");
}

/** Set after a logout. Otherwise the provider's session would let the next person in with one click. */
export const LOGGED_OUT = "loggedOut";

/** The tokens of logouts that the server hasn't confirmed. They are never used for anything else. */
const REVOKING = "revoking";
const revoking = () => read<string[]>(REVOKING, []);

async function finishLogout(token: string): Promise<void> {
  await revoke(token);
  const others = revoking().filter((each) => each !== token);
  keep(REVOKING, others.length ? others : null);
}

// Without a connection, the server can't tell the other tabs.
watchOtherTabs(() => REVOKING, () => {
  const token = store.token();
  if (!token || !revoking().includes(token)) return;
  abortChanges();
  end("");
  void finishLogout(token);
});

/**
 * Log out at once, and delete drafts and unsent messages of this browser.
 *
 * `ended` means that the server has ended the session. The DM key then stays, because nobody was asked to save it.
 */
export async function logOut(ended = false): Promise<void> {
  const token = ended ? null : store.token();
  const user = userIdOf(token);
  const hadNotifications = wanted();
  if (token) void flushMarks().then(() => finishLogout(token));
  abortChanges();
  end("");
  if (user) eraseKeys(user);
  const cleaned = clean();
  // This follows the cleanup, which makes room in a full storage.
  if (token) keep(REVOKING, [...revoking(), token]);
  if (serverConfig().has_sso) keep(LOGGED_OUT, true);
  if (hadNotifications) import("../notifications/push.ts").then((push) => push.unsubscribe()).catch(() => {});
  await cleaned;
}

export async function listSessions(): Promise<AuthSession[]> {
  return (await request<{ user_sessions: AuthSession[] }>("GET", "/auth/sessions")).user_sessions;
}

/** Log out devices. Those that have logged out meanwhile are skipped. */
export async function endSessions(hashes: string[], password: string, { erasesDmKey = false } = {}): Promise<void> {
  try {
    await request("POST", "/auth/sessions/logout", { body: { session_id_hashes: hashes, password, erase_dm_key: erasesDmKey || undefined } });
  } catch (error) {
    const fields = error instanceof Refusal ? error.fields : {};
    const remaining = hashes.filter((_, index) => !fields[`session_id_hashes.${index}`]);
    if (remaining.length === hashes.length) throw error;
    if (remaining.length) await endSessions(remaining, password, { erasesDmKey });
  }
}

export interface Profile {
  username?: string;
  global_name?: string | null;
  /** A data URI, or null for none. */
  avatar?: string | null;
  banner?: string | null;
  accent_color?: number | null;
  bio?: string | null;
  pronouns?: string | null;
  email?: string | null;
  password?: string;
  new_password?: string;
}

/** Change the account. A new password gives a new token. */
export async function changeAccount(change: Profile): Promise<void> {
  const send = (options?: Options) => request<OwnUser & { token?: string }>("PATCH", "/users/@me", { ...options, body: change });
  apply("USER_UPDATE", await (change.new_password ? rotateToken(send) : send()));
}
