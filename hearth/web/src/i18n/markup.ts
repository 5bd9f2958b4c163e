// Texts around rendered Markdown: mentions of pages, links, code, quotes, and the chat of voice channels.
import { texts } from "./index.ts";

export const markup = texts("markup", {
  invalidDate: "Invalid date",
  spoiler: "Spoiler",
  silent: "This is a @silent message.",
  voiceChat: "This is the start of this voice channel's chat.",
  showLines: { one: "Show all {count} line", other: "Show all {count} lines" },
  showLess: "Show less",
  quote: {
    action: "Quote",
    title: "Quote message",
    intro: "Select the part that you want to quote.",
    selection: "Quote selection",
    all: "Quote all",
  },
  pages: {
    customize: "Channels & roles",
    browse: "Browse channels",
    guide: "Community guide",
    "linked-roles": "Linked roles",
  },
  link: {
    title: "Leaving %server%",
    intro: "This link takes you to the following address.",
    lookalike: "This domain contains international characters, which can imitate another website.",
    trust: "Trust {domain} links from now on",
    back: "Go back",
    visit: "Visit site",
    email: "Write email",
    trusted: "Links to these domains open without confirmation: {domains}",
    forget: "Clear trusted domains",
  },
});
