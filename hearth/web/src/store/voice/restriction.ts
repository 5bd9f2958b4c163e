// Limits that a community puts on the user in a call.
import { voice as text } from "../../i18n/voice.ts";
import { isPrivate, may } from "../guilds/channels.ts";
import { guilds } from "../guilds/guilds.ts";
import { isStage, myChannel, myVoice, own } from "./voice.ts";
import { mode } from "./voiceDevice.ts";

/** Return why the user can't hear or be heard although their own controls allow it, or "". */
export function restriction(): string {
  const [voice, channel] = [myVoice(), myChannel()];
  if (!voice || !channel || isPrivate(channel) || own.phase === "failed") return "";
  if (voice.deaf) return text.restricted.deafened;
  if (voice.mute) return text.restricted.muted;
  if (isStage(channel)) return "";
  if (channel.id === guilds[own.guildId ?? ""]?.afk_channel_id) return text.restricted.afk;
  if (voice.suppress) return text.restricted.speak;
  return mode() === "activity" && !may(channel, "USE_VAD") ? text.restricted.pushToTalk : "";
}
