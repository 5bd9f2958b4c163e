// Texts of the buttons, selects and forms that bots send.
import { texts } from "./index.ts";

export const components = texts("components", {
  purchase: "Purchases aren't available here",
  spoiler: "Spoiler. Reveal content.",
  waiting: "Waiting for the bot…",
  moreActions: "More actions",
  dismiss: "Dismiss",
  select: {
    option: "Choose an option",
    person: "Choose a user",
    role: "Choose a role",
    mentionable: "Choose a user or role",
    channel: "Choose a channel",
    search: "Search",
    nothing: "No results.",
    more: "Type to find more.",
    done: "Done",
    upTo: "Choose up to {most}.",
    between: "Choose {least} to {most}.",
    exactly: "Choose {most}.",
  },
  modal: {
    warning: "This form will be submitted to {name}. Never share passwords or other sensitive information.",
    restored: "Your previous answers were restored.",
    startOver: "Start over",
    optional: "optional",
    submit: "Submit",
    counter: "{count} / {most}",
    addFiles: { one: "Choose a file", other: "Choose up to {count} files" },
    removeFile: "Remove {name}",
    clear: "Clear selection",
  },
  fault: {
    required: "This field is required.",
    short: { one: "Use at least {count} character.", other: "Use at least {count} characters." },
    long: { one: "Use at most {count} character.", other: "Use at most {count} characters." },
    few: "Choose at least {count}.",
    many: "Choose at most {count}.",
    fileType: "Choose one of these file types: {types}",
  },
});
