// Applies the signals of paired remotes to this tab's call. Loaded with the first call.
import { deviceNow } from "../../../core/time/serverClock.ts";
import { claimToggle } from "../../../core/voice/remotes/duplicates.ts";
import { DelayDetector, PRESS_MS, RemoteKeys, type RemoteSignal } from "../../../core/voice/remotes/signals.ts";
import { addStore } from "../../../store/index.ts";
import { session } from "../../../store/users/session.ts";
import { isInCall, own } from "../../../store/voice/voice.ts";
import { setDeafened, setMuted } from "../voice.ts";
import { holdRemotely } from "../voiceTalk.ts";
import { handleStatusRequest } from "./reporter.ts";

const keys = new RemoteKeys();
const delays = new DelayDetector();
const updateHold = () => holdRemotely(keys.heldUntil(performance.now()));

function receive({ remote_id, auth_session_id_hash, action, sent_at_ms }: RemoteSignal): void {
  // Otherwise anyone with another login to the account could open this microphone.
  if (auth_session_id_hash !== session.authSessionHash) return;
  if (action === "report") return handleStatusRequest();
  const inCall = isInCall();
  // A stalled or resumed connection delivers old signals, which may only silence.
  const isLive = !delays.isLate(sent_at_ms, deviceNow()) && session.connection === "ready";
  if (action === "press" || action === "release") {
    keys.update(remote_id, action === "press" && inCall && isLive, sent_at_ms, performance.now());
    updateHold();
    // The gate closes by itself. This timer, which a hidden tab delays, only stops the noise suppressor.
    setTimeout(updateHold, 2 * PRESS_MS);
    return;
  }
  if (!inCall) return;
  const change = (set: (on: boolean) => void, on: boolean) => (on || isLive) && set(on);
  if (action === "mute" || action === "unmute") change(setMuted, action === "mute");
  else if (action === "deafen" || action === "undeafen") change(setDeafened, action === "deafen");
  else if (action === "toggle_mute" && claimToggle("mute", "remote")) change(setMuted, !(own.selfMute || own.selfDeaf));
  else if (action === "toggle_deafen" && claimToggle("deafen", "remote")) change(setDeafened, !own.selfDeaf);
}

addStore({ reducers: { VOICE_REMOTE_SIGNAL: receive } });
