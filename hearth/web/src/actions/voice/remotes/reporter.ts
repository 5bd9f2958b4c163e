// Reports this tab's call status to the server while a remote polls it.
import { createEffect, createMemo, createRoot, on } from "solid-js";
import { request } from "../../../api/client.ts";
import { deviceNow } from "../../../core/time/serverClock.ts";
import type { RemoteStatus } from "../../../core/voice/remotes/signals.ts";
import { speakingRestriction } from "../../../store/voice/restriction.ts";
import { isInCall, isMuted, own } from "../../../store/voice/voice.ts";

/** How long changes are reported after a request. The server keeps a status equally long. */
const REPORT_FOR_MS = 8000;

let reportUntil = 0;

/** A remote must not show an open microphone that nobody hears. */
const isSilent = (): boolean => isMuted() || speakingRestriction() !== "";

const status = (): RemoteStatus => ({ in_call: isInCall(), self_mute: isSilent(), self_deaf: own.selfDeaf });

/** Send the status. The server's next request makes up for a lost report. */
const report = () => void request("PUT", "/voice/remote-status", { body: status(), limited: () => {} }).catch(() => {});

export function handleStatusRequest(): void {
  reportUntil = deviceNow() + REPORT_FOR_MS;
  // Other tabs share this login, and must not contradict the one with the call.
  if (isInCall()) report();
}

createRoot(() => {
  const callState = createMemo(() => isInCall() && JSON.stringify(status()));
  createEffect(on(callState, () => deviceNow() < reportUntil && report(), { defer: true }));
});
