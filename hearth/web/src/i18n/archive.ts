// The public archive: a channel's settings, the notice for writers, and their choices.
import { texts } from "./index.ts";

export const archive = texts("archive", {
  title: "Public archive",
  publish: "Publish on the web",
  publishHint:
    "Anyone can read new messages, and search engines can list them. Members can opt out. Earlier messages need their author's consent.",
  invite: "Let readers join",
  inviteHint: "The Join button gets a permanent invite. Anyone can use it to sign up, even on an invite-only server.",
  apps: "Include bots and webhooks",
  appsHint: "Publishes their new messages. Leave this off if they relay other people, who can't opt out.",
  saved: "Public archive updated",
  link: "Public link",
  copy: "Copy link",
  disabled: "Public archives are turned off on this server. Ask its operator.",
  paused:
    "This channel is hidden from the web. It must be a forum or announcement channel that @everyone can read, without an age restriction.",
  optedOut: "{channel} is public. Your messages are hidden on the web.",
  heldBack: "Not on the web. Everyone who wrote or edited the first message must consent first.",
  change: "Change",
  choice: "Show on the web",
  choiceHint: "Your choice covers every channel that the community publishes, now or later. Search engines may keep copies.",
  choices: { new: "Messages written in public", all: "All my messages", none: "None of my messages" },
  allHint: "Includes earlier and imported messages, even from when a channel was private.",
});
