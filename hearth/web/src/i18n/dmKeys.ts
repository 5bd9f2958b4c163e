// A person's own DM key: setting it up, saving it, and bringing it to a device.
import { texts } from "./index.ts";

export const dmKeys = texts("dmKeys", {
  title: "DM key",
  intro: "This key opens your encrypted DMs. The server never has it.",
  safetyCode: "Your safety code: {code}",
  setUp: {
    title: "Set up encrypted DMs",
    intro: "You'll get a DM key to save. It opens your encrypted messages on any device.",
    action: "Set up",
  },
  save: {
    title: "Save your DM key",
    intro: "Keep it private, ideally in a password manager. If you lose it and your devices, nobody can restore your messages.",
    show: "Show key",
    action: "Save key",
    download: "Download",
    paste: "Paste your saved key to finish",
    wrong: "That's not the same key.",
    done: "Your DM key is saved.",
    reminder: "Save your DM key, so that you can't lose your encrypted messages.",
  },
  logOut: {
    title: "Save your DM key before you log out",
    text: "Logging out erases the key from this device. Without a copy, you may lose your encrypted messages.",
  },
  unlock: {
    title: "Unlock encrypted DMs",
    locked: "Enter your DM key to read and send encrypted messages on this device.",
    outdated: "Your DM key was replaced on another device.",
    unpublished: "The server no longer has your current keys, perhaps after a restore.",
    action: "Unlock",
    enterNew: "Enter new key",
    passkey: "Use passkey “{name}”",
    otherDevice: "Or log out here, and choose “Add a device” on a device that has the key.",
    typo: "This key has a typo. Check it and try again.",
    foreign: "This key doesn't belong to your account.",
    older: "This is an older key. It opens only earlier messages.",
  },
  republish: {
    title: "Restore your keys on the server",
    intro: "Your DM key stays the same, and never leaves your devices.",
    action: "Restore",
  },
  startOver: {
    title: "Start over with a new DM key?",
    intro:
      "Messages that this device can't read stay locked unless you find the old key. Your contacts will see that your key changed.",
    action: "Start over",
    lost: "Lost your key?",
  },
  replace: {
    title: "Replace your DM key?",
    intro: "You keep your messages. Your other devices will need the new key, and your contacts will see that it changed.",
    action: "Replace key",
    securing: "Your DM key, which is replaced with a new one",
    exposed: "Your DM key hasn't been replaced yet, and an intruder may know it.",
  },
  older: { action: "Enter an older key", done: "The messages for that key are unlocked." },
  passkey: {
    store: "Store in passkey “{name}”",
    done: "This passkey can now unlock your DMs. Keep your saved key too.",
    failed: "The passkey was canceled, isn't on this device, or can't hold a DM key.",
  },
  deviceLogout: "This also erases your DM key from that device.",
  lastCopy: "This also erases your DM key from that device. This one doesn't have the key, so make sure that you've saved it.",
});
