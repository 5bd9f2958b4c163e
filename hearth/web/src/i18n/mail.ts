// E-mail: the address in the account's settings, a forgotten password, and the page that confirms an address.
import { texts } from "./index.ts";

export const mail = texts("mail", {
  address: {
    title: "E-mail",
    intro: "For a new password, warnings about your account, and messages that you missed. Only you can see it.",
    label: "E-mail address",
    save: "Save address",
    remove: "Remove address",
    sent: "We sent you an e-mail.",
    removed: "Your address is removed.",
    confirmed: "Confirmed.",
    waiting: "Not confirmed yet. Open the link in the e-mail that we sent you.",
    again: "Send the e-mail again",
  },
  forgot: {
    title: "Forgot your password?",
    intro: "We'll send you a link to set a new one.",
    login: "Username or e-mail address",
    action: "Send link",
    sentTitle: "Check your inbox",
    sent: "If this account has a confirmed e-mail address, a link is on its way. It works for one hour.",
    noAddress: "No e-mail address? Ask the person who runs this server.",
    off: "This server sends no e-mail. Ask the person who runs it for a new password.",
    back: "Back to log-in",
  },
  verify: {
    waiting: "Confirming your address…",
    done: "Your address is confirmed",
    doneIntro: "You can reset your password by e-mail now.",
    failed: "This link doesn't work any more",
    failedIntro: "It expired, or your address has changed. You can get a new link in Settings → Account.",
    tryAgain: "Try again",
    leave: "Continue",
  },
});
