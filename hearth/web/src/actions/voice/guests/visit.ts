// A guest's visit, from the knock to its end. All of it is in the tab's storage (core/shell/storage.ts).
import { batch, createEffect, createSignal, onCleanup } from "solid-js";
import { request } from "../../../api/client.ts";
import { reasonOf, Refusal } from "../../../core/api/refusal.ts";
import type { KnockStatusObject } from "../../../core/api/schema.ts";
import type { Id } from "../../../core/api/types.ts";
import { deviceNow } from "../../../core/time/serverClock.ts";
import { guests as text } from "../../../i18n/guests.ts";
import { removalOf } from "../../../store/guilds/guilds.ts";
import { forget, remembered } from "../../../store/shell/kept.ts";
import { myId, session, TOKEN } from "../../../store/users/session.ts";
import { deafened, muted } from "../../../store/voice/voiceDevice.ts";
import { enter, type LoggedIn, logOut } from "../../users/session.ts";
import { saveCall } from "../rejoin.ts";
import { removeGuest } from "./host.ts";

const POLL_INTERVAL_MS = 1000;
const ACCOUNT_KEY = `hearth.${TOKEN}`;

export type Outcome = keyof typeof text.outcomes;

interface Visit {
  code: string;
  name: string;
  /** The secret that identifies this knock. */
  key: string;
  guildId: Id;
  channelId: Id;
  /** Whether the server would let the guest create an account. */
  canRegister: boolean;
  stage: "knocking" | "waiting" | "admitted";
}

const [visit, setVisit] = remembered<Visit | null>("visit", null);
const [outcome, setOutcome] = createSignal<Outcome>();
const [hasHost, setHasHost] = createSignal(true);
/** Why the last knock was refused, if the visitor can try again. */
const [knockError, setKnockError] = createSignal("");
/** While the guest becomes a member, the end of their session is no end of the visit. */
const [isStaying, setStaying] = createSignal(false);
export { hasHost, knockError, outcome, setOutcome, visit };

export function knock(details: Omit<Visit, "key" | "stage">): void {
  // Pages on plain HTTP have no `randomUUID`.
  const key = crypto.getRandomValues(new Uint32Array(5)).join("-");
  setKnockError("");
  setVisit({ ...details, key, stage: "knocking" });
}

/** Delete all that the tab knows of the visit. */
function finish(how?: Outcome): void {
  batch(() => {
    void logOut(true);
    forget();
    setOutcome(how);
  });
}

/** Withdraw the knock, or leave the call. If the request is lost, the server notices the absence. */
export function leaveVisit(how?: Outcome): void {
  const current = visit();
  if (!current) return;
  const { code, key, guildId, stage } = current;
  if (stage !== "admitted") request("POST", `/invites/${code}/knock/withdraw`, { body: { key } }).catch(() => {});
  else if (session.me) removeGuest(guildId, myId(), { keepalive: true }).catch(() => {});
  finish(how);
}

function handleAnswer(current: Visit, answer: KnockStatusObject): void {
  setHasHost(answer.has_host);
  if (answer.state === "denied") finish("denied");
  else if (answer.state === "ended") finish("over");
  else if (answer.token) {
    enter({ token: answer.token });
    setVisit({ ...current, stage: "admitted" });
  } else if (current.stage === "knocking") setVisit({ ...current, stage: "waiting" });
}

function handleRefusal(current: Visit, error: unknown): void {
  const status = error instanceof Refusal ? error.status : 0;
  const isTemporary = error instanceof Refusal && (error.passing || status === 429);
  if (status === 404) return finish("expired");
  if (isTemporary && current.stage === "waiting") return;
  setKnockError(status === 429 ? text.lobby.tooMany : reasonOf(error));
  setVisit(null);
}

/** One request is the knock, the poll for its answer and the sign that the visitor is still there. */
async function poll(current: Visit, signal: AbortSignal): Promise<void> {
  const { code, key, name } = current;
  // The limit on new knocks lasts for minutes, so the visitor must learn of it instead of waiting.
  const limited = (_: number, refusal: Refusal) => {
    throw refusal;
  };
  try {
    const answer = await request<KnockStatusObject>("PUT", `/invites/${code}/knock`, {
      body: { key, name },
      isRepeatable: true,
      signal,
      limited,
    });
    if (!signal.aborted) batch(() => handleAnswer(current, answer));
  } catch (error) {
    if (!signal.aborted) handleRefusal(current, error);
  }
  setTimeout(() => signal.aborted || void poll(current, signal), POLL_INTERVAL_MS);
}

/** Keep the visit of a link going, in a reactive root. */
export function followVisit(code: string): void {
  if (visit()?.code !== code) leaveVisit();
  createEffect(() => {
    const current = visit();
    if (!current || current.stage === "admitted") return;
    const polling = new AbortController();
    onCleanup(() => polling.abort());
    void poll(current, polling.signal);
  });
  createEffect(() => {
    const current = visit();
    if (current?.stage !== "admitted" || session.phase !== "out" || isStaying()) return;
    const removal = removalOf(current.guildId);
    finish(removal === "kicked" || removal === "banned" ? "removed" : "over");
  });
}

/** Return whether the browser can take a new account. One that is logged in must not be replaced. */
export function isBrowserLoggedOut(): boolean {
  try {
    return localStorage.getItem(ACCOUNT_KEY) === null;
  } catch {
    return false;
  }
}

async function register(body: { username: string; password: string; invite: string }): Promise<LoggedIn> {
  try {
    return await request<LoggedIn>("POST", "/users/@me/membership", { body });
  } catch (error) {
    // If the guest's token is gone, only the response was lost.
    if (session.phase !== "out") throw error;
    return request<LoggedIn>("POST", "/auth/login", { body: { login: body.username, password: body.password } });
  }
}

/** Turn the guest into a member, and return to the call in the ordinary client. */
export async function stayAsMember(username: string, password: string, invite: string): Promise<void> {
  const { guildId, channelId } = visit() as Visit;
  const call = { userId: myId(), channelId, muted: muted(), deafened: deafened(), watching: [] };
  setStaying(true);
  const { token } = await register({ username, password, invite }).catch((error: unknown) => {
    setStaying(false);
    throw error;
  });
  if (!isBrowserLoggedOut()) return finish("member");
  localStorage.setItem(ACCOUNT_KEY, JSON.stringify(token));
  addEventListener("pagehide", () => {
    forget();
    saveCall({ ...call, savedAt: deviceNow() });
  });
  history.replaceState(null, "", `/channels/${guildId}/${channelId}`);
  location.reload();
}
