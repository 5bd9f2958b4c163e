// The labels that the search box finds on the notification dialog. See `PageLabels` in vite.settings.ts.

export const notificationsLabels = {
  dialog: {
    "dialogs.notify": `direct muteFor ends about(sameAsChannel same normalMentions normalAll all mentions nothing) everyone
      roles push events`,
    shell: "muting.unmute",
  },
};
