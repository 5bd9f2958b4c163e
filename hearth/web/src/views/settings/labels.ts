// The labels that the search box finds on each page of the user settings. See `PageLabels` in vite.settings.ts.

export const userLabels = {
  profile: {
    settings: "tabs.profile account.name account.pronouns account.about save",
    userProfile: "editor editor.scope(editor.main editor.guildHint) owner groupOwner",
  },
  characters: {
    settings: "tabs.characters save",
    characters: "find create edit name avatar addPrefix import.action(import.hint)",
  },
  account: {
    settings: "tabs.account account.username account.passwordHint save",
    profile: "edit",
    "mail.address": "title label(confirmed waiting) again save remove",
    formerGuilds: "title deleted.action transferred.action erase.action",
    ownData: "export.title export.download export.request disable disableQuestion deletion.title deletion.question",
  },
  privacy: {
    settings: "tabs.privacy",
    safety: "dms.title dms.all friends storage.title",
    dmKeys: "title setUp.action unlock.action save.show save.action older.action replace.action",
    gifs: "label",
    archive: "choice choices allHint",
  },
  security: {
    settings: "tabs.security security.password security.fresh security.change save cancel",
    signIn: "resets.title password.set passkeys.title passkeys.add passkeys.name links.title links.unlink links.link",
    "signIn.recovery": "title copy replace create",
    "settings.second": "code title copy turnOff regenerate setUp turnOn",
  },
  sessions: {
    settings: "tabs.sessions devices.logOut devices.logOutAll cancel",
    shell: "addDevice",
    loginCode: "dialog.approve dialog.show dialog.number",
    remotes: "list remove",
    securityEvents: "title more",
  },
  authorized: { settings: "tabs.authorized", oauth: "authorized.revoke" },
  cases: { cases: "mine.title mine.plea mine.send" },
  appearance: {
    settings: "tabs.appearance",
    "settings.appearance": `language(browser) preview.label theme(system light dark midnight contrast) accent density(cosy
      compact) size(small normal large larger) clock(hours12 hours24) dateOrder(dmy mdy ymd) developerMode`,
    roleSettings: "colors",
    gifs: "autoplay",
    editor: "emoticons",
    markup: "link.forget",
    app: "install.title install.action",
  },
  notifications: {
    notifications: `heading here.label(here) devices.title what what.delay(what.noDelay) what.mail(what.hourly what.daily
      what.never) timeZone.label(timeZone.automatic) why.title`,
    "notifications.sounds": "title message call volume",
    "notifications.quiet": "title start end days add allowed(choose)",
    dateField: "presets.time",
  },
  keys: { keys: "names reset cancel change take title groups resetAll" },
  voice: {
    voiceSettings: `title microphone(unplugged system) speaker measure hear stop send.label(send.activity send.push) sensitivity
      priority.label music.label echo.label noise.label(noise.none noise.browser noise.strong) gain sounds.label direct.label
      camera preview`,
    call: "volume blur",
    "voiceSettings.key": "label remove waiting change",
    remotes: "title remove cancel pair computer.title computer.link computer.copy phone.title",
  },
  applications: {
    "applications.start": "token add connect method(composeUpHint command compose before) run",
    "settings.applicationTabs": "general bot oauth2 commands emoji log",
    settings: "account.picture save account.username(applications.bot.usernameHint)",
    applications: `general general.name(list.nameHint) deletion.title bot token.title secret.title log.clear title list.create
      list.action`,
    "applications.intents": "title GUILD_MEMBERS.label GUILD_PRESENCES.label MESSAGE_CONTENT.label",
    "applications.oauth": "id redirects addresses authorize token user",
    "applications.commands": "place(global) http key endpoint",
    "community.emoji": "pictures add pattern rename name",
    community: "cancel delete",
  },
};
