// Texts of characters: their settings page, the import, and the picker at the message box.
import { texts } from "./index.ts";

export const characters = texts("characters", {
  intro: "Post under another name and avatar, in DMs and in communities that allow it. Your own name stays visible beside it.",
  none: "You have no characters yet.",
  find: "Search characters",
  notFound: "No characters match.",
  create: "Create character",
  edit: "Edit character",
  editNamed: "Edit {name}",
  deleteNamed: "Delete {name}",
  deletion: { title: "Delete {name}?", text: "Messages that you posted as this character keep its name, but lose its avatar." },
  name: "Name",
  avatar: "Choose avatar",
  /** The word that stands for a message in a prefix, as in "k:text". */
  sample: "text",
  prefix: "Prefix",
  suffix: "Suffix",
  prefixHint: "Type {example} to post as this character.",
  noPrefixHint: "Optional. Start a message with the prefix, such as “k:”, to post as this character.",
  addPrefix: "Add another prefix",
  import: {
    action: "Import",
    hint: "You can import the file that Tupperbox's tul!export or PluralKit's pk;export sends you.",
    file: "Export file",
    tooLarge: "This file is too large to be an export of characters.",
    created: { one: "Imported {count} character.", other: "Imported {count} characters." },
    existing: { one: "You already had {count}.", other: "You already had {count}." },
    avatars: "Downloading avatars: {done} of {total}. Keep this page open.",
    reasons: {
      entry_invalid: "Skipped, because the entry can't be read",
      name_invalid: "Skipped, because the name isn't allowed",
      too_many: "Skipped, because you have too many characters",
      tag_invalid: "A prefix was left out, because it's too long or there are too many",
      tag_taken: "A prefix was left out, because another character has it",
      tags_not_kept: "The prefix will no longer show in messages",
      avatar_private: "No avatar, because it's private",
      avatar_expired: "No avatar, because its link has expired",
      lost: "No avatar, because it couldn't be downloaded",
      disabled: "No avatar, because this server doesn't download images",
    },
  },
  speaker: {
    choose: "Choose a character",
    self: "Post as yourself",
    literal: "Send the prefix as text",
    manage: "Manage characters",
    posting: "Posting as {name}",
    deleted: "You can't post as {name}, because you deleted this character.",
    notAllowed:
      "You can't post as {name}, because characters aren't allowed here. A moderator can give you the “Use characters” permission.",
  },
});
