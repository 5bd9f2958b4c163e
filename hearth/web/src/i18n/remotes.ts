// Voice remotes: their settings, and the talk button page.
import { texts } from "./index.ts";

export const remotes = texts("remotes", {
  errors: {
    990050: "This remote was already removed.",
    990051: "This code is wrong, has expired or was already used. Create a new one.",
    990052: "You can pair up to 10 remotes. Remove one first.",
  },
  title: "Global push-to-talk",
  about: "Talk, mute and deafen from inside a game. Pair the Hearth Companion program or a phone as a remote for calls in this browser.",
  list: "Voice remotes",
  here: "Controls calls in this browser",
  elsewhere: "Controls calls in another browser",
  setsActivity: "Can show which game you're playing",
  remove: "Remove",
  removeNamed: "Remove {name}",
  activity: "Your input mode is voice activity, so others also hear you without the talk key.",
  pair: "Pair a remote",
  cancel: "Cancel pairing",
  paired: "{name} is paired.",
  expired: "The pairing code has expired.",
  secret: "The code works once, for five minutes. Anyone who uses it can turn on your microphone during calls and set your game status.",
  computer: {
    title: "Keyboard or mouse",
    steps: "Start Hearth Companion and paste the pairing link into its window. Its tray icon can also share your game status.",
    missing: "This server doesn't offer the download. Ask the server operator for Hearth Companion.",
    link: "Pairing link",
    copy: "Copy",
  },
  downloads: {
    windows: "Download for Windows",
    linux: "Download for Linux",
    linuxArm: "Download for Linux on Arm",
    licenses: "Licenses",
  },
  phone: {
    title: "Phone",
    qr: "QR code for pairing",
    trust: "First install this server's certificate on your phone from {url}.",
    steps: "Scan the QR code, or open {url} and enter this code:",
  },
});

export const talkButton = texts("talkButton", {
  title: "Talk button",
  intro: "Use this device as a talk button for calls on your computer. You get the code in the voice settings there.",
  code: "Pairing code",
  name: "Device name",
  defaultName: "Phone",
  pair: "Pair",
  talk: "Hold to talk",
  muted: "You're muted",
  mute: "Mute",
  unmute: "Unmute",
  deafen: "Deafen",
  undeafen: "Undeafen",
  states: {
    connecting: "Connecting…",
    noCall: "Not in a call. Join one on your computer.",
    inCall: "In a call",
    muted: "In a call, muted",
    deafened: "In a call, muted and deafened",
    lost: "Your last press didn't arrive in time.",
    offline: "Can't reach the server. Retrying…",
    revoked: "This remote is no longer paired. Get a new code in the voice settings on your computer.",
  },
});
