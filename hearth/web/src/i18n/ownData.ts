// The export of the own data, and the deletion of the own account.
import { texts } from "./index.ts";

export const ownData = texts("ownData", {
  export: {
    title: "Your data",
    intro: "Get a zip file with your profile, settings, messages and files. You can request one per day.",
    request: "Request export",
    waiting: "The server is collecting your data. You can leave this page and come back.",
    ready: "Your export is ready. You can download it until {date}.",
    failed: "The export failed. Try again, or tell the server operator.",
    download: "Download",
  },
  deletion: {
    title: "Delete account",
    intro: "Deletes your profile, settings, friends and bots. Your messages are kept, but without your name.",
    owner: "First transfer or delete the communities you own: {communities}.",
    question: "Delete your account?",
    warning: "This can't be undone. If you want to keep your data, download an export first.",
    action: "Delete permanently",
    done: "Your account has been deleted.",
    lastOperator: "You're the only operator of this server. Make someone else an operator first, under People in the server console.",
  },
  disable: "Disable account",
  disableIntro: "Logs you out on all devices and deletes nothing. Log in again to reactivate your account.",
  disableQuestion: "Disable your account?",
});
