// Limits that a community puts on the user in a call, in whichever tab that is.
import { voice as text } from "../../i18n/voice.ts";
import { channels, isPrivate, may } from "../guilds/channels.ts";
import { guilds } from "../guilds/guilds.ts";
import { currentVoice, isInCall, isSpeaker, isStage, myChannel } from "./voice.ts";
import { mode } from "./voiceDevice.ts";

/** Return why the community doesn't let the user be heard, or "". */
export function speakingRestriction(): string {
  const voice = currentVoice();
  const channel = channels[voice?.channel_id ?? ""];
  if (!voice || !channel || isPrivate(channel)) return "";
  if (voice.mute) return text.restricted.muted;
  if (isStage(channel)) return isSpeaker(voice) ? "" : text.restricted.audience;
  if (channel.id === guilds[channel.guild_id ?? ""]?.afk_channel_id) return text.restricted.afk;
  return voice.suppress ? text.restricted.speak : "";
}

/** Return why the community doesn't let the user hear, or "". */
export const hearingRestriction = (): string => (currentVoice()?.deaf ? text.restricted.deafened : "");

/** Return what this tab's call says about its limits, or "". A stage shows its audience anyway. */
export function restriction(): string {
  const channel = myChannel();
  if (!isInCall() || !currentVoice() || !channel || isPrivate(channel)) return "";
  const speaking = speakingRestriction() === text.restricted.audience ? "" : speakingRestriction();
  const reasons = [speaking, hearingRestriction()].filter(Boolean).join(" ");
  if (reasons || isStage(channel)) return reasons;
  return mode() === "activity" && !may(channel, "USE_VAD") ? text.restricted.pushToTalk : "";
}
