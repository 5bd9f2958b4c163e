// The person's current voice connection, what it is told about the device, and the push-to-talk keys.
import { encodersFor } from "../../core/voice/quality.ts";
import type { Id, VoiceState } from "../../core/api/types.ts";
import { voice as text } from "../../i18n/voice.ts";
import { channels, isPrivate, may } from "../../store/guilds/channels.ts";
import { isBlocked, relationships } from "../../store/users/relationships.ts";
import { isInCall, isMuted, isStage, myChannel, myVoice, own, silenced } from "../../store/voice/voice.ts";
import * as device from "../../store/voice/voiceDevice.ts";
import { setNotice, watchedUsers } from "../../store/voice/voiceRoom.ts";
import type { Sound } from "../../voice/sounds.ts";
import type { Talk, Wishes } from "../../voice/talk.ts";
import { command } from "../users/session.ts";
import { listenToTalkKeys } from "./talkKeys.ts";
import { isEncrypted } from "../../store/e2ee/keys.ts";

let talk: Talk | null = null;
/** The codes of the push-to-talk keys that are held. */
const held = new Set<string>();
/** Separate from `held`, which ends when the window loses focus. */
let remoteUntil = 0;
let sentFlags = "";

export const currentTalk = (): Talk | null => talk;

/** Use another connection from now on, and return the one before. */
export function replaceTalk(next: Talk | null): Talk | null {
  const before = talk;
  talk = next;
  return before;
}

/** This device's own record decides for an encrypted conversation, even if the server alters or removes the channel. */
export function encryptionMode(channelId: Id | null): string {
  if (channelId && isEncrypted(channelId)) return "required";
  const channel = channels[channelId ?? ""];
  return channel && isStage(channel) ? "off" : (channel?.voice_encryption ?? "preferred");
}

/** Return whether the user has chosen push to talk, or their channel requires it. */
export const usesPushToTalk = (): boolean =>
  device.mode() === "push" || (myChannel() !== undefined && !may(myChannel(), "USE_VAD"));

const isSilent = (): boolean => isMuted() || silenced() || Boolean(myVoice()?.mute);

/** Return whether the user is in a call in which neither they nor the community has muted them. */
export const canBeHeard = (): boolean => isInCall() && !isSilent();

const mayTakePriority = (): boolean => may(myChannel(), "PRIORITY_SPEAKER");

/** Return the codes of the keys that do something in the current call. Without the permission, the priority key is plain push to talk. */
export function talkKeys(): string[] {
  if (!isInCall()) return [];
  if (usesPushToTalk()) return [device.pushKey(), device.priorityKey()].filter(Boolean);
  return device.priorityKey() && mayTakePriority() ? [device.priorityKey()] : [];
}

/** Return how the person wants to speak and hear now. */
export function wishes(): Wishes {
  const channel = myChannel();
  return {
    muted: isSilent(),
    deafened: own.selfDeaf,
    push: usesPushToTalk(),
    held: held.size > 0,
    priority: mayTakePriority() && held.has(device.priorityKey()),
    remoteUntil,
    thresholdDb: device.gateThreshold(),
    inputVolume: device.inputVolume(),
    outputVolume: device.outputVolume(),
    microphone: device.microphone(),
    speaker: device.speaker(),
    treat: device.treatment(),
    volumes: device.volumes(),
    blocked: Object.keys(relationships).filter(isBlocked),
    streamVolumes: Object.fromEntries(watchedUsers().map((userId) => [userId, device.streamVolumeOf(userId)])),
    encoders: encodersFor(channel, device.streamQuality()),
    sharesGame: device.streamQuality().contentHint === "motion",
    direct: device.direct() && channel !== undefined && isPrivate(channel),
    channelId: own.channelId,
    encryption: encryptionMode(own.channelId),
  };
}

/** Keep the microphone open until a time of `performance.now()`, unless it is muted. */
export function holdRemotely(until: number): void {
  if (until === remoteUntil) return;
  remoteUntil = until;
  talk?.wish(wishes());
}

/** Open or close the microphone with the button that replaces the key on a touch screen. */
export function holdToTalk(isHeld: boolean): void {
  hold("button", isHeld);
}

export function playSound(which: Sound): void {
  if (device.sounds())
    import("../../voice/sounds.ts")
      .then(({ play }) => play(which, device.speaker(), device.outputVolume() / 100))
      .catch(() => {});
}

/** Tell the main gateway the person's channel, and whether they are muted, deafened or on camera.
 * Unless the user joins by hand, the server may refuse because of something that this tab has missed. */
export function ask(channelId: Id | null, guildId: Id | null): void {
  sentFlags = JSON.stringify(flags());
  const continued = channelId && own.rejoinSessionId;
  command(4, { guild_id: guildId, channel_id: channelId, ...flags(), rejoin_session_id: continued || undefined });
}

/** Send the flags if they have changed. The server takes a repeated request as a wish to reconnect. */
export function sendFlags(alreadyApplied = false): void {
  if (alreadyApplied) sentFlags = JSON.stringify(flags());
  else if (JSON.stringify(flags()) !== sentFlags) ask(own.channelId, own.guildId);
}

const flags = () => ({ self_mute: isMuted(), self_deaf: own.selfDeaf, self_video: own.camera !== null });

/** Return whether the server's voice state is out of date. */
export function differs(voice: VoiceState): boolean {
  const { selfDeaf, camera } = own;
  return voice.self_mute !== isMuted() || voice.self_deaf !== selfDeaf || voice.self_video !== (camera !== null);
}

function hold(code: string, isHeld: boolean): void {
  if (held.has(code) === isHeld) return;
  if (isHeld) held.add(code);
  else held.delete(code);
  talk?.wish(wishes());
}

if (typeof addEventListener === "function") {
  listenToTalkKeys({
    codes: talkKeys,
    isHeld: (code) => held.has(code),
    hold,
    blocked: () => usesPushToTalk() && setNotice(text.notes.typing),
  });
  addEventListener("blur", () => held.forEach((code) => hold(code, false)));
}
