// Texts of a community's verification level.
import { texts } from "./index.ts";

export const verification = texts("verification", {
  label: "Verification level",
  hint: "Members can't chat until they meet this level and the ones below it. Bots and members who were given a role are exempt.",
  levels: {
    none: "None",
    low: "Low: verified email",
    medium: "Medium: registered for 5 minutes",
    high: "High: member for 10 minutes",
    highest: "Highest: works like High",
  },
  unmet: {
    email: "Verify your email address to chat in this community.",
    account_age: "You can chat in this community once your account is 5 minutes old.",
    membership: "You can chat once you've been a member of this community for 10 minutes.",
  },
  skipped: {
    email: "This server can't send email, so the verification level doesn't require a verified address.",
    phone: "This server can't verify phone numbers, so the Highest verification level works like High.",
  },
  verify: "Verify email",
  dismiss: "Dismiss",
});
