// The greeting for new members, on the Automations page.
import { texts } from "./index.ts";

export const greetings = texts("greetings", {
  title: "Greeting",
  about: "Welcome each new member in your own words, in a channel or by DM.",
  create: "Write a greeting",
  edit: "Edit greeting",
  remove: "Delete greeting",
  removeTitle: "Delete the greeting?",
  removeText: "New members will no longer get it. Greetings that were already sent will stay.",
  inChannel: "Posted in {channel}",
  byDm: "Sent as a DM from {name}",
  paused: {
    no_destination: "Paused, because it has no channel. Edit the greeting to choose where it goes.",
    sender_gone: "Paused, because {name} can no longer manage this community. Edit the greeting to send it yourself.",
    sender_restricts_dms: "Paused, because {name} doesn't accept DMs from this community's members.",
  },
  intro: "Each member gets it once, as soon as they're admitted.",
  destination: "Send to",
  dm: "A DM from you",
  channelHint: "The greeting replaces the standard join message.",
  privateChannel: "This channel is private. New members see the greeting only if one of their roles lets them in.",
  dmHint: "Members can reply to you. Those who block you or don't accept DMs get nothing.",
  message: "Message",
  sample: "Welcome to **{community}**, {member}! You're member number {count}.",
  insert: "Insert",
  placeholders: { member: "Member's name", community: "Community name", count: "Member count" },
  preview: "Preview",
  dmLabel: "Automatic greeting from the community {community}",
  save: "Save greeting",
});
