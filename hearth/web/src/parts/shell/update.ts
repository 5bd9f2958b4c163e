// Replaces this page by the server's newer client, in a quiet moment or when the person asks for it.
import { createEffect, createRoot, createSignal, untrack } from "solid-js";
import { whenIdle } from "../../core/time/idle.ts";
import { newerClient, pageInTurn, runsClient, serverPage } from "../../actions/shell/update.ts";
import { gateway } from "../../i18n/gateway.ts";
import { carried, carryOver } from "../../store/shell/carried.ts";
import { isIdle } from "../../store/users/idle.ts";
import { session } from "../../store/users/session.ts";
import { hasUnsaved } from "../../store/messages/outbox.ts";
import { uploads } from "../../store/messages/uploads.ts";
import { own } from "../../store/voice/voice.ts";
import { OPEN } from "../../ui/open.ts";
import { path } from "../../ui/router.ts";
import { say } from "../../ui/toast.tsx";
import { hasVoiceDrafts } from "../../store/messages/voiceDrafts.ts";

/** A name for the server's client, if this page runs another client. */
const [newer, setNewer] = createSignal<string | null>(null);
export { newer };

/** The client for which this page was loaded again. If the old one came back, only the person tries again. */
const tried = carried("client", newer);

/** Fields whose text a reload would lose. The composer, its files and the editor of messages keep theirs. */
const FIELDS = "textarea:not([data-composer], [data-edit]), input:not([type=checkbox], [type=radio], [type=range], [type=color], [data-state] > input)";
/** Something is open, a voice message is recorded (which hides the composer), or one is played. */
const ACTIVE = `${OPEN}, [hidden] [data-composer], [data-playing]`;

/** Whether the browser's dialog for choosing files is open. It hides the page on phones. */
let choosing = false;

/** Return whether a reload would end a call, or begin an upload again. */
const inWork = () => own.phase !== "none" || uploads.some((one) => one.state === "sending");

/** Return whether to offer the newer client. */
export const offersNewer = (): boolean => newer() !== null && session.connection === "ready" && !inWork();

/** Return whether a reload would interrupt something. */
function busy(): boolean {
  if (inWork() || hasVoiceDrafts() || hasUnsaved()) return true;
  const plays = [...document.querySelectorAll<HTMLMediaElement>("video:not([loop]), audio")].some((one) => !one.paused);
  const typed = [...document.querySelectorAll<HTMLInputElement>(FIELDS)].some((field) => field.value);
  return choosing || plays || typed || document.querySelector(ACTIVE) !== null;
}

/** Load the page again, with everything that is open and typed. Return false if the browser cannot keep it. */
function renew(): boolean {
  if (!carryOver()) return false;
  location.reload();
  return true;
}

/** Load the newer client, because the person wants it now. */
export function reload(): void {
  if (!renew()) location.reload();
}

let hasLooked = false;

async function look(page: string): Promise<void> {
  setNewer(await newerClient(page));
  hasLooked = true;
}

/** Look for a newer client when the server may have restarted, and when a part of this one is no longer on the server. */
export function watchUpdates(): void {
  const [hidden, setHidden] = createSignal(document.visibilityState === "hidden");
  document.addEventListener("visibilitychange", () => setHidden(document.visibilityState === "hidden"));
  for (const kind of ["click", "change", "cancel"]) {
    addEventListener(kind, (event) => (choosing = kind === "click" && (event.target as Element).matches?.("input[type=file]")), true);
  }
  // The editor keeps the focus when its buttons are clicked, so the focus alone does not mean typing.
  let typing = false;
  for (const kind of ["click", "input"]) addEventListener(kind, () => (typing = kind === "input"), true);
  addEventListener("hearth:missing-chunk", () => {
    void serverPage().then(look).then(() => {
      if (!newer()) return;
      const writes = typing && (document.activeElement as HTMLInputElement | null)?.value;
      if (newer() === tried || writes || busy() || !renew()) say(gateway.old, true);
    }, () => {});
  });
  createRoot(() => {
    createEffect(() => {
      if (session.connection !== "ready" || (hasLooked && session.isSameProcess)) return;
      hasLooked = session.webClient !== null && runsClient(session.webClient);
      if (hasLooked) setNewer(null);
      else whenIdle().then(pageInTurn).then(look).catch(() => {});
    });
    createEffect(() => {
      if (!newer() || newer() === tried || !(hidden() || isIdle()) || !path().startsWith("/channels")) return;
      // Without a server, the browser may have no page to load.
      if (session.connection === "ready" && !busy()) untrack(renew);
    });
  });
}
