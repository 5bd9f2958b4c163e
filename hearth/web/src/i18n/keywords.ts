// Everyday words that find a settings page although no label on it has them. Commas separate them.
// A single word also combines with the page's other words. Plurals and compounds, such as "timezone", need no entry.
import { texts } from "./index.ts";

export const keywords = texts("keywords", {
  ignored: "change, set, edit, turn, on, off, enable, disable, my, the, a, an, how, to, setting, settings",
  user: {
    profile: "profile picture, photo, avatar, pfp, bio, nickname, colour, status, custom status",
    account: "close account, deactivate account, disable account, export my data, download my data, GDPR, handle, rename, email",
    privacy:
      "DMs, strangers, block, unblock, blocked users, spam, friend requests, private messages, encryption, end-to-end, E2EE, safety code",
    security:
      "2FA, MFA, two-step verification, authenticator, OTP, TOTP, login, sign in, backup codes, reset password, forgot password, security key, fingerprint, Face ID, SSO, hacked, stolen, compromised",
    sessions:
      "sessions, sign out, log off, QR code, login history, recent logins, activity, lost phone, hacked, stolen, compromised",
    authorized: "connections, third-party apps, OAuth, revoke access",
    cases: "appeal, banned, unban, my reports",
    characters: "persona, roleplay, alter, proxy, Tupperbox, PluralKit",
    appearance:
      "dark mode, light mode, night mode, font size, zoom, colors, colours, accessibility, locale, translation, 24-hour time, AMOLED, animations",
    notifications:
      "alerts, push, do not disturb, DND, mute, unmute, silence, snooze, pings, mentions, ringtone, digest, highlight words",
    keys: "hotkeys, keybinds, key bindings",
    voice:
      "mic, audio, speakers, headphones, headset, webcam, noise cancellation, background noise, PTT, input, output, companion, game status, desktop app",
    applications: "developer portal, API, create a bot",
  },
  guild: {
    overview: "rename, logo, picture, AFK, 2FA, system messages, locale",
    members: "users, people, kick, mute, timeout, inactive",
    requests: "applications, approve members, waiting list",
    imported: "claim messages from Discord or Slack",
    roles: "admins, moderators, mods, ranks, groups, rights, colour",
    invites: "vanity URL, invitations, invite link, add people",
    rules: "screening, terms, guidelines, application form",
    onboarding: "new members, default channels",
    welcome: "server guide, getting started",
    emoji: "emotes, emoticons, smileys",
    stickers: "upload sticker",
    soundboard: "sound effects, audio clips",
    reports: "flagged messages, complaints, abuse, mod queue",
    automod: "word filter, swearing, profanity, bad words, banned words, blocklist, blacklist, censor, block links",
    raids: "lockdown, anti-raid, attack, spam accounts, mass join",
    bans: "banned users, blocked users",
    appeals: "unban requests",
    undo: "undo, undelete, restore deleted channels and messages, trash, roll back, hacked",
    audit: "history of changes, logs, mod log, who deleted",
    automations:
      "reaction roles, self roles, autorole, welcome message, join to create, temporary voice channels, RSS, Atom, YouTube",
    bots: "integrations, apps, slash commands",
    webhooks: "GitHub, Slack, incoming webhook",
    bridge: "sync with Discord, mirror",
    discovery: "public, directory, explore",
    template: "clone, duplicate, copy community",
    widget: "embed, website, badge",
    retention: "delete old messages and files automatically, auto-delete, disappearing messages, expire, purge, clean up",
    export: "backup, download, archive",
    transfer: "owner, hand over, give away",
  },
  channel: {
    overview: "rename, slow mode, cooldown, rate limit, NSFW, 18+, description",
    permissions: "read-only, lock channel, hide channel, access",
    retention: "delete old messages, auto-delete, disappearing messages",
  },
  console: {
    overview: "dashboard, status, statistics, stats, metrics, CPU, RAM, uptime, cluster",
    people:
      "users, accounts, members, admins, administrators, disable, enable, suspend, deactivate, ban, unban, remove, add, reset password, forgot password, locked out, hacked, stolen, 2FA, MFA, sign out",
    bots: "apps, applications, tokens",
    invites: "invitations, invite links",
    reports: "abuse, complaints, flagged messages, moderation, takedown",
    communities: "servers, guilds, groups, rename, restore deleted community",
    imports: "migrate, migration, move from Discord or Slack",
    storage: "disk space, disk usage, disk full, free space, uploads, attachments",
    settings:
      "upload limit, quota, sign-up, register, registration, invite only, open registration, close registration, logo, branding, rename, imprint, embeds",
    retention: "delete old messages and files automatically, auto-delete, disappearing messages, expire, purge, clean up",
    mail: "SMTP, notifications, web push",
    backups: "snapshots, S3, SFTP, disaster recovery, recover",
    certificate: "HTTPS, SSL, TLS, Let's Encrypt, ACME, domain, renew",
    updates: "upgrade, version, release, downgrade, roll back, changelog",
    voice: "calls, video, WebRTC, TURN, STUN, UDP, ports, firewall, NAT",
    checks: "health, diagnostics, doctor, troubleshoot, repair, reboot, reindex",
    log: "logs, audit log, history, admin actions",
  },
});
