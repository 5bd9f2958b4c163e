// The part of a profile card about a person in voice.
import { texts } from "./index.ts";

export const voiceCard = texts("voiceCard", {
  where: "In voice · {channel}",
  call: "a call",
  volume: "User volume {volume}",
  muted: "muted",
  percent: "{number}%",
  slider: "User volume for {name}, in percent",
  muteForYou: "Mute",
  toAudience: "Move to audience",
  inviteToSpeak: "Invite to speak",
  muteForAll: "Mute for everyone",
  deafenForAll: "Deafen for everyone",
  move: "Move to",
  stay: "Choose a channel",
  disconnect: "Disconnect from voice",
});
