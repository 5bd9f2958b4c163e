// The part of a profile card about a person in voice.
import { texts } from "./index.ts";

export const voiceCard = texts("voiceCard", {
  where: "In voice · {channel}",
  call: "a call",
  volume: "Volume for you {volume}",
  muted: "muted",
  percent: "{number}%",
  slider: "Volume of {name} for you, in percent",
  muteForYou: "Mute for you",
  toAudience: "Move to the audience",
  inviteToSpeak: "Invite to speak",
  muteForAll: "Mute for everyone",
  deafenForAll: "Deafen for everyone",
  move: "Move to",
  stay: "Choose a channel",
  disconnect: "Disconnect from voice",
});
