// The labels that the search box finds on each page of a community's settings. See `PageLabels` in vite.settings.ts.

export const guildLabels = {
  overview: {
    "community.overview": "title picture name about",
    "community.defaults": "channel notifications all mentions title hidden",
    verification: "label",
    communitySettings: `afkChannel rulesChannel updatesChannel display banner language issueUrl voice afkTimeout moderation protect
      adminPrune mfa`,
    dialogs: "channel.none",
  },
  roles: {
    "community.roles": "title find add name order coloured hoist mentionable discard",
    roleSettings: `reorder tabs(empty display permissions members customColor icon iconHint chooseImage chooseEmoji
      standardEmojiOnly searchPermissions noPermissions addMember searchMembers showMore) colors`,
    sight: "viewAs.thisRole",
    permissions: "groups names hints",
    community: "delete",
  },
  invites: { "community.invites": "title create find copy revoke", welcoming: "vanity.label vanity.copy" },
  imported: {
    "claims.authors": "title list search show(all onlyClaimed onlyUnclaimed) linkLabel restore showMore",
    claims: "requests.title requests.approve requests.decline",
    "claims.invitation": "title create label copy copyLink channel post bot forget token save",
    hiddenChannels: "all choose",
  },
  rules: {
    "welcoming.rules": `title(rulesHint off) enabled(withQuestions withoutQuestions) description questions kind(short long
      choice) placeholder choices(badChoices)`,
    welcoming: "preview discard required",
  },
  onboarding: {
    "welcoming.onboarding": "title enabled defaults several atOnce roles channels",
    welcoming: "preview discard required noEmoji emoji note",
    newcomers: "add",
  },
  welcome: {
    "welcoming.greeting": `title screen description channels channel(welcoming.hiddenChannel) label guide picture greeting steps
      resources`,
    welcoming: "preview discard noEmoji emoji",
  },
  emoji: {
    "community.emoji": "title pictures add pattern rename name",
    community: "cancel delete",
    channelSettings: "rolesWithAccess addAccess deletedRole role",
  },
  stickers: { "community.stickers": "title picture another add name description tags edit", community: "cancel delete" },
  soundboard: { soundboard: "title", "soundboard.page": "file add edit preview name volume" },
  members: {
    "desk.members": `title search role(anyRole noRole) joined(anyTime lastHour lastDay) active order(newest oldest) flagged
      selectAll more actions others`,
    desk: "prune.title prune.days prune.roles",
    "desk.act": "timeout.button kick.button ban.button messages.button",
    dialogs: "moderate.reason",
  },
  requests: { "raids.requests": "title show(waiting approved rejected) approve reject reason" },
  raids: {
    raids: `title calm end raise admitAll removeAll banAll pauses invites(invitesQueue) resume open dms automatic limit(follow)
      channel(noChannel)`,
  },
  reports: { cases: "categories reports.context reports.answer", contact: "list.title" },
  automod: {
    automod: "title add setUp ~does",
    "automod.triggers": "1.name 3.name 4.name 5.name 6.name",
    "automod.editor": `name catches keywords patterns presets allowed limit raids actions hold block explanation alert(noAlert
      unknown) timeout(noTimeout) exempt roles channels save try wouldCatch`,
    common: "cancel",
  },
  bans: { community: "bans.title bans.find bans.unban" },
  appeals: { cases: "appeals.answer" },
  undo: {
    undo: "title view(deleted.tab moderator.tab) more deleted.restore",
    "undo.moderator": "person(choose) period(hour day whole) manual overwrite",
  },
  audit: { audit: "title who(everyone) what(everything) older" },
  automations: {
    settings: "communityTabs.automations",
    roleMenus: `title create edit form save form.message(form.posted form.legend) form.style(form.buttons form.reactions)
      deletedRole`,
    "roleMenus.auto": "change choose title role(off roleMenus.form.offered)",
    greetings: `title edit create preview save destination(community.defaults.hidden dm dmHint channelHint) message insert
      placeholders`,
    guildMenu: "contact",
    "contact.setup": "create change turnOff channel role",
    voiceRooms: "title setUp turnOff setUpTitle channel(newChannel inherits)",
    dialogs: "save name channel.category(channel.none channelSettings.hiddenCategory)",
    feeds: "title add resume remove.action",
    "feeds.form": "editTitle save find address name channel(forum) tag(none) role",
  },
  bots: {
    settings: "communityTabs.bots",
    "oauth.bots": "permissions commands takeOver remove",
    "commands.limits": `result.commands allChannels hidden target(all intro admins ~permissions.names) people addMember addRole
      channels addChannel discard save`,
  },
  webhooks: {
    settings: "communityTabs.webhooks",
    webhooks: `create find copy replace.short form remove.action form.channel(form.loud form.quiet)
      address.sender(address.general address.slack address.github) address.label`,
    copies: "following.stop",
    common: "copy",
  },
  bridge: {
    settings: "communityTabs.bridge",
    bridge: "gaps channels deliver resume disconnect connect finishTitle finish lastNotice force(forceEffect)",
    claims: "invitation.title",
  },
  discovery: { settings: "communityTabs.discovery", outside: "listing.label(listing.administrators) preview" },
  template: {
    settings: "communityTabs.template",
    dialogs: "name",
    "outside.template": "description create link sync ask.action channels roles",
    community: "invites.copy",
  },
  widget: {
    settings: "communityTabs.widget",
    outside: "widget widget.channel(widget.noInvite) preview widget.style(widget.styles)",
    common: "copy",
  },
  retention: { settings: "communityTabs.retention", retention: "fields forever keepPins save remove review" },
  export: { guildExport: "title running again create" },
  transfer: { community: "transfer.title transfer.member" },
};
