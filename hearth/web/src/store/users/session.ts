// The logged-in person, and the state of the connection.
import { createStore } from "solid-js/store";
import { serverNow } from "../../core/time/serverClock.ts";
import type { State } from "../../gateway/machine.ts";
import type { ServerConfigObject } from "../../core/api/schema.ts";
import type { Id, OwnUser } from "../../core/api/types.ts";
import { forgetKnown, remembered } from "../shell/kept.ts";
import type { Reducers } from "../events.ts";

interface Session {
  /** `out`: nobody is logged in. `coming`: waiting for the first READY. `in`: all stores are filled. */
  phase: "out" | "coming" | "in";
  connection: State;
  /** Whether the connection was lost so recently that the page doesn't show it yet. */
  isInterrupted: boolean;
  /** Whether the server has stopped answering, although the socket may still be open. */
  isSilent: boolean;
  /** Whether a proxy in front of the server wants a new login. That login is separate from Hearth's. */
  needsProxyLogin: boolean;
  /** Time of the last contact with the server if there is no connection, in milliseconds since 1970. */
  lostAt: number | null;
  /** Why the person was logged out, if they did not do it themselves. */
  reason: string;
  me: OwnUser | null;
  sessionId: string | null;
  authSessionHash: string | null;
  /** Whether the session was resumed where it began, so that neither the server's version nor its config file has changed. */
  isSameProcess: boolean;
  /** The client that the server has, if the session was resumed in another process that names it. */
  webClient: WebClient | null;
}

/** The files that the server's page names, and the bucket that its policy allows. */
export interface WebClient {
  assets: readonly string[];
  bucket: string | null;
}

/** RESUMED has `now` in the process where the session began, and `server` in any other that isn't outdated. */
export interface Resumed {
  now?: number;
  server?: { now: number; config: ServerConfigObject; web_client: WebClient };
}

const [session, setSession] = createStore<Session>({
  phase: "out",
  connection: "waiting",
  isInterrupted: false,
  isSilent: false,
  needsProxyLogin: false,
  lostAt: null,
  reason: "",
  me: null,
  sessionId: null,
  authSessionHash: null,
  isSameProcess: false,
  webClient: null,
});

export { session };

/** The name of the stored token. */
export const TOKEN = "token";

const [token, setToken] = remembered<string | null>(TOKEN, null);
export { token };

/** Return the logged-in person. Call this only in the phase `in`. */
export function me(): OwnUser {
  if (!session.me) throw new Error("nobody is logged in");
  return session.me;
}

export function myId(): Id {
  return session.me?.id ?? "0";
}

export function began(next: string): void {
  setToken(next);
  setSession({ phase: "coming", reason: "" });
}

export function ended(reason: string): void {
  setToken(null);
  forgetKnown();
  setSession({ phase: "out", reason, me: null, sessionId: null, connection: "waiting", isSilent: false, lostAt: null });
}

/** Return whether to show the page as connected. */
export const seemsConnected = (): boolean => !session.isSilent && (session.connection === "ready" || session.isInterrupted);

export function setSilent(isSilent: boolean): void {
  if (session.connection === "ready") setSession("lostAt", isSilent ? (session.lostAt ?? serverNow()) : null);
  setSession({ isSilent });
}

export function setNeedsProxyLogin(needsProxyLogin: boolean): void {
  setSession({ needsProxyLogin });
}

export function setInterrupted(isInterrupted: boolean): void {
  setSession({ isInterrupted });
}

export function connectionIs(state: State): void {
  const lostAt = state === "ready" ? null : session.connection === "ready" ? (session.lostAt ?? serverNow()) : session.lostAt;
  setSession({ connection: state, lostAt });
}

/** Note when the server answered last, before this page was loaded. */
export function lostSince(at: number): void {
  setSession("lostAt", at);
}

export function tokenIs(next: string): void {
  setToken(next);
}

export const reducers: Reducers = {
  READY(d: { user: OwnUser; session_id: string; auth_session_id_hash?: string }) {
    setSession({
      phase: "in",
      me: d.user,
      sessionId: d.session_id,
      authSessionHash: d.auth_session_id_hash ?? null,
      isSameProcess: false,
      webClient: null,
    });
  },
  RESUMED: (d: Resumed) => setSession({ isSameProcess: d.now !== undefined, webClient: d.server?.web_client ?? null }),
  USER_UPDATE(d: OwnUser) {
    if (d.id === session.me?.id) setSession("me", (was) => ({ ...(was as OwnUser), ...d }));
  },
  DM_KEYS_UPDATE(d: { card: string }) {
    if (session.me) setSession("me", "dm_card", d.card);
  },
  AUTH_SESSION_CHANGE(d: { auth_session_id_hash?: string }) {
    if (d.auth_session_id_hash) setSession("authSessionHash", d.auth_session_id_hash);
  },
};
