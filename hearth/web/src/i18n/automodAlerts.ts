// Alerts of automod, and the reasons for a catch.
import { texts } from "./index.ts";

export const automodAlerts = texts("automodAlerts", {
  message: { blocked: "AutoMod blocked a message by {name}", flagged: "AutoMod flagged a message by {name}" },
  name: { blocked: "AutoMod blocked {name} because of their name", flagged: "AutoMod flagged {name}'s name" },
  rule: "Rule: {name}",
  score: "Spam score: {score}",
  timedOut: "Timeout: {time}",
  hidden: "The text isn't shown. It's from a private thread, or from a channel that a reader of this channel or the rule's last editor can't see.",
  matches: "Matches {keyword}",
  folded: "Disguised with look-alike letters",
  signs: {
    repeated: "Sent 5 times",
    many_channels: "Sent in 3 channels",
    new_link: "Link from a new account",
    invite: "Invite to another community",
    everyone: "Mentions everyone",
    mentions: "Too many mentions",
    mention_raid: "Part of a mention raid",
  },
});
