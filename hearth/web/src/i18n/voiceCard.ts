// Texts of the profile card and the user menu for a person in voice.
import { texts } from "./index.ts";

export const voiceCard = texts("voiceCard", {
  where: "In voice · {channel}",
  call: "a call",
  muted: "muted",
  percent: "{number}%",
  slider: "User volume for {name}, in percent",
  muteForYou: "Mute",
  toAudience: "Move to audience",
  inviteToSpeak: "Invite to speak",
  declineRequest: "Decline request to speak",
  withdrawInvitation: "Withdraw invitation to speak",
  muteForAll: "Mute for everyone",
  deafenForAll: "Deafen for everyone",
  move: "Move to",
  disconnect: "Disconnect from voice",
});
