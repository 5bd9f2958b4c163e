// Everyday words that find a settings page although no label on it has them. Commas separate them.
import { texts } from "./index.ts";

export const keywords = texts("keywords", {
  ignored: "change, set, edit, turn, on, off, enable, disable, my, the, setting, settings",
  user: {
    profile: "profile picture, photo, bio",
    account: "close account, export my data",
    privacy: "DMs, strangers",
    security: "2FA, MFA, authenticator, login, backup codes",
    sessions: "sessions, sign out, QR code",
    appearance: "dark mode, light mode, night mode, font size, zoom, colors, accessibility",
    notifications: "alerts, push, do not disturb",
    keys: "hotkeys",
    voice: "mic, audio, speakers, headphones, headset, webcam, noise cancellation, companion, game status, desktop app",
  },
  guild: {
    overview: "rename, logo, AFK",
    invites: "vanity URL",
    automod: "word filter, swearing",
    undo: "undo, restore deleted channels and messages",
    audit: "history of changes",
    imported: "claim messages from Discord or Slack",
    automations: "reaction roles, autorole, welcome message, join to create, temporary voice channels, RSS, YouTube",
    bots: "integrations, apps",
    retention: "delete old messages and files automatically",
  },
  channel: { overview: "rename, slow mode, NSFW" },
  console: { settings: "upload limit, sign-up", mail: "SMTP", certificate: "HTTPS, SSL, TLS" },
});
