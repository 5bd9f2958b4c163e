// Texts about the end-to-end encryption of calls.
import { texts } from "./index.ts";

export const callEncryption = texts("callEncryption", {
  encrypted: "End-to-end encrypted",
  unencrypted: "Not end-to-end encrypted",
  blocked: "Waiting for encryption",
  blockedHint: "This channel requires end-to-end encryption. Audio and video are paused until the server provides it.",
  keying: "Exchanging keys",
  keyingHint: "You can't hear each other until this finishes.",
  exposed: "Your audio and video are paused",
  exposedHint: "Someone who isn't listed in this call can decrypt it. Sending resumes when the keys change. Rejoin if this warning stays.",
  crashed: { text: "Call encryption keeps failing.", way: "Reload the page, and join again." },
  code: "Privacy code",
  copy: "Copy privacy code",
  codeHint: "Everyone in the call should see the same code. Compare it outside this server. It changes when someone joins or leaves.",
  noCode: "A privacy code appears once someone else has connected.",
  inTransit: "The call is encrypted in transit, but the server operator could listen in.",
  inTransitDirect: "The call is encrypted in transit between your devices. The server sets up the connection.",
  turnedOn: "This call is now end-to-end encrypted.",
  turnedOff: "This call is no longer end-to-end encrypted.",
  reason: {
    off: "Encryption is turned off for this channel.",
    stage: "Stages don't support it.",
    bot: { one: "The bot {names} is in the call.", other: "The bots {names} are in the call." },
    client: { one: "{names} uses a browser or app that can't encrypt calls.", other: "{names} use browsers or apps that can't encrypt calls." },
    self: "Your browser couldn't start encryption. Update it, or reload the page.",
    unknown: "The server doesn't offer it for this call.",
  },
  required: {
    text: "This channel requires end-to-end encryption, which your browser couldn't start.",
    way: "Reload the page, or use Safari 17.4 or a current version of Chrome, Edge or Firefox.",
  },
  setting: {
    label: "End-to-end encryption",
    off: "Off",
    preferred: "When possible",
    required: "Required",
    hint: {
      off: "Calls are encrypted only in transit.",
      preferred: "Encryption pauses while a bot or an unsupported browser is in the call, and everyone is notified.",
      required: "Bots and browsers that can't encrypt calls can't take part.",
    },
  },
});
