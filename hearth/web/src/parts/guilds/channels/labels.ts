// The labels that the search box finds on each tab of a channel's settings. See `PageLabels` in vite.settings.ts.

export const channelLabels = {
  overview: {
    dialogs: "delete save name",
    "dialogs.channel": `settings(overview forums.posts threadLinks.list permissions webhooks copies.followers.title
      channelSettings.retention archive.title) topic category(none channelSettings.hiddenCategory) slow(off
      forums.settings.slowPosts) region(regionAway automatic) previews`,
    forums: "guidelines",
    voiceRooms: "createsRooms(lifetime)",
    channelSettings: "ageRestricted announcement(dialogs.channel.purposes.news)",
  },
  permissions: {
    channelSettings: "privateCategory privateChannel rolesWithAccess addAccess deletedRole role",
    "permissions.editor": "target add check sync advanced",
    permissions: "groups names",
  },
  threads: {
    "forums.settings": `questions(questionsHint) tags addTag requireTag(requireHint requireNeeds) hideDownloads reaction order(forums.byActivity
      forums.byCreation) layout(forums.list forums.gallery) match(forums.someTags forums.allTags) slowInPosts slowThreads`,
    threads: "archiveAfter(archiveHint)",
    dialogs: "channel.off channel.slowHint save",
  },
  webhooks: {
    webhooks: `create find copy replace.short form remove.action form.channel(form.loud form.quiet)
      address.sender(address.general address.slack address.github) address.label`,
    copies: "following.stop",
    common: "copy",
  },
  retention: { retention: "fields.message_days fields.file_days forever keepPins exempt save remove review" },
  archive: { archive: "publish invite apps link copy", dialogs: "save" },
  followers: { copies: "followers.remove" },
  voice: {
    channelSettings: "bitrate videoQuality(videoAuto videoFull) userLimit",
    callEncryption: "setting.label(setting.off setting.preferred setting.required setting.hint)",
  },
};
