// Texts about Hearth as an app on a phone: installing it, notifications, and what other apps share with it.
import { texts } from "./index.ts";

export const app = texts("app", {
  install: {
    offer: "Install %server% as an app",
    action: "Install",
    /** `share` is the icon of Safari's button. */
    apple: "Install %server%: tap {share}\u00a0Share, then Add to Home Screen",
    dismiss: "Don't show this again",
    title: "Install %server%",
    hint: "%server% gets its own icon and window, and you can share to it from other apps.",
    appleHint: "In Safari, tap {share}\u00a0Share, then Add to Home Screen. Notifications work in the installed app only.",
    appleStorage: "The app has its own storage, so you'll log in once more. Unlike Safari, it keeps you logged in after weeks without a visit.",
    menu: "Look for Install or Add to Home Screen in your browser's menu.",
    done: "You're using the installed app.",
  },
  update: { done: "%server% was updated", reload: "Reload" },
  notify: {
    offer: "Get notified about mentions?",
    home: "To get notified, install the app: tap {share}\u00a0Share, then Add to Home Screen.",
    on: "Turn on",
    off: "Not now",
    done: "Notifications are on. You can change them in Settings.",
  },
  share: {
    title: "Share to",
    intro: "You can edit the message before you send it.",
    find: "Find a channel or person",
    places: "Channels and conversations",
    nothing: "No channels found.",
    files: { one: "{count} file", other: "{count} files" },
    full: "There isn't enough space for the shared files. Share fewer files, or free up space on this device.",
  },
});
