// The sounds of messages and calls, as loud as this device wants them.
import { callSound, messageSound, volume } from "../../store/notifications/alertPrefs.ts";
import { myId } from "../../store/users/session.ts";
import { statusOf } from "../../store/users/users.ts";
import { speaker } from "../../store/voice/voiceDevice.ts";

/** The volume in percent at which sounds are as loud as those of voice channels. */
const NORMAL = 70;

/** Play a sound, unless it is switched off. Do not disturb silences calls too. */
export function playAlert(kind: "message" | "mention" | "ring"): void {
  const on = kind === "ring" ? callSound() : messageSound();
  if (on && statusOf(myId()) !== "dnd") tryAlert(kind);
}

/** Play a sound, also if it is switched off. */
export function tryAlert(kind: "message" | "mention" | "ring"): void {
  import("../../voice/sounds.ts").then(({ play }) => play(kind, speaker(), volume() / NORMAL)).catch(() => {});
}
