// Communities that were deleted or transferred, and can still come back.
import { texts } from "./index.ts";

export const formerGuilds = texts("formerGuilds", {
  title: "Recently deleted or transferred communities",
  deleted: {
    until: "Deleted. You can restore it until {time}.",
    action: "Restore",
    question: "Restore {name}?",
    intro: "It comes back for all its members, with its roles, messages and files.",
    done: "{name} is back.",
  },
  transferred: {
    until: "Transferred. You can take it back until {time}.",
    action: "Take back",
    question: "Take back {name}?",
    intro: "You'll be its owner again. If it was deleted since, it's restored.",
    done: "You own {name} again.",
  },
  erase: {
    action: "Delete permanently",
    question: "Permanently delete {name}?",
    intro: "Nobody will be able to restore its channels, messages and files.",
  },
  console: { title: "Recently deleted", until: "Kept until", owner: "New owner (optional)" },
});
