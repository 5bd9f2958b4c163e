// Restores and rollbacks in the console.
import { texts } from "./index.ts";

export const consoleRestore = texts("consoleRestore", {
  title: "Restore",
  intro: "Hearth first fetches and verifies the backup. Nothing changes until you confirm. Test your private key once a year.",
  introNew: "Are you replacing a lost server? Restore its backups here. You don't need to create a key first.",
  restore: "Restore a backup",
  test: "Test your key",
  elsewhere: "Restore from another place",
  earlier: "Find earlier backups",
  place: {
    title: "Where are the backups?",
    intro: "Hearth only reads there. It changes and deletes nothing.",
    folder: "The folder that contains “backups”, such as /mnt/backups/hearth.",
    hostKey: "It begins with SHA256:. Leave it empty to see the fingerprint and compare it.",
    action: "Find backups",
  },
  key: {
    intro: "Hearth uses your private key for this one task, and doesn't store it.",
    backup: "Backup",
    label: "Private key",
    hint: "Paste the key, or choose its file.",
    file: "Choose key file",
    test: "Start the test",
    fetch: "Fetch and verify",
  },
  ready: {
    title: "The backup of {time} is ready to be restored.",
    contents: "Messages: {messages}. Accounts: {users}. Files: {files}.",
    foreign: "The backup comes from another server, so it replaces all accounts and communities of this one.",
    operators: "The operators in the backup are: {names}. You need the log-in of one of them, as it was then.",
    returning: { one: "{count} deleted account comes back.", other: "{count} deleted accounts come back." },
    damaged: { one: "{count} file is damaged and will be missing.", other: "{count} files are damaged and will be missing." },
    action: "Restore now",
    discard: "Discard",
  },
  confirm: {
    title: "Replace all data with this backup?",
    lost: "Everything since {time} is undone: messages, files, accounts and settings.",
    back: "Deleted messages, old passwords, ended log-ins and removed rights come back. Bans since then are lifted.",
    kept: "The server restarts. It keeps the present data in a folder until you delete it.",
    sure: "I understand that newer data disappears",
    action: "Replace all data",
  },
  rollback: {
    action: "Go back",
    title: "Go back to version {version}?",
    program: "The server restarts with the earlier program. All data stays.",
  },
  last: {
    restored: "The backup {name} was restored {time}.",
    rolledBack: "The server went back to version {version} {time}.",
    failed: "Going back failed {time}. The server runs with the data that it had.",
    returned: "These deleted accounts are back: {names}. Delete them again if their owners had asked for it.",
  },
  kept: {
    text: "The replaced data is kept on the server, including private messages:",
    action: "Delete replaced data",
    title: "Delete the replaced data?",
    question: "Everything that a restore or rollback has undone is then gone for good, unless a backup has it.",
  },
});
