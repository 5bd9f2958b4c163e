// Shared pages: messages that several people edit.
import { texts } from "./index.ts";

export const pages = texts("pages", {
  label: "Shared page",
  editedBy: "Last edited by {name}",
  edit: "Edit",
  history: "History",
  onWeb:
    "This page is hidden on the web if one of its editors opts out or loses their account. To show it again, restore a version from before their first edit.",
  share: {
    create: "Make shared page",
    change: "Page editors",
    intro: "Members with these roles can edit the text. Readers see who changed what from now on.",
    stays: "Once others have edited it, it stays a page, even if you delete your account.",
    save: "Save",
    revert: "Stop sharing",
    revertTitle: "Make this an ordinary message again?",
    revertText: "Its earlier versions are deleted.",
  },
  versions: {
    title: "Page history",
    intro: "A page keeps up to {count} earlier versions.",
    version: "Version",
    current: "{version} (current)",
    none: "This page has no versions.",
    view: "Show",
    changes: "Changes",
    text: "Full text",
    restore: "Restore",
    restored: "The version is restored.",
    remove: "Delete version",
    removeTitle: "Delete this version?",
    removeText: "It's permanently deleted from the history. Other versions that contain the same words keep them.",
  },
  conflict: {
    title: "{name} changed this page while you were editing",
    merge: "Add their changes",
    overlap: "You both changed the same passage. Copy what you want to keep into your text.",
    keep: "Continue with my text",
  },
  reply: {
    list: "Shared pages",
    none: "No page has this title.",
  },
});
