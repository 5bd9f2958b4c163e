// E-mail: the address in the account's settings, a forgotten password, and the page that confirms an address.
import { texts } from "./index.ts";

export const mail = texts("mail", {
  address: {
    title: "Email",
    intro: "Used for password resets, security alerts and missed messages. Other members can't see it, but server operators and apps you authorize can.",
    label: "Email address",
    save: "Save email",
    remove: "Remove email",
    sent: "We sent you an email.",
    removed: "Email address removed.",
    confirmed: "Verified.",
    waiting: "Not verified yet. Open the link in the email we sent you.",
    again: "Resend verification email",
  },
  forgot: {
    title: "Forgot your password?",
    intro: "We'll send you a link to set a new one.",
    login: "Username or email address",
    action: "Send link",
    sentTitle: "Check your inbox",
    sent: "If this account has a verified email address, a link is on its way. It expires in one hour.",
    noAddress: "No email address? Ask the server operator.",
    off: "This server can't send email. Ask the server operator for a password reset link.",
    back: "Back to login",
  },
  verify: {
    waiting: "Verifying your email…",
    done: "Email verified",
    doneIntro: "You can now reset your password by email.",
    failed: "This link no longer works",
    failedIntro: "It expired, or your address has changed. You can get a new link in Settings → Account.",
    tryAgain: "Try again",
    leave: "Continue",
  },
});
