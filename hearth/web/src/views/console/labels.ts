// The labels that the search box finds on each page of the server console. See `PageLabels` in vite.settings.ts.

export const consoleLabels = {
  overview: {
    consoleFrame: "names.overview",
    consoleServer: "alerts.title nodes.title overview.activity overview.span(overview.spans) overview.machine",
  },
  people: {
    consoleFrame: "names.people",
    consolePeople: `invite.title create.title search show(filters) username(create.hint) reset.open secure.action
      sessions.endAll appoint.action dismiss.action disable.action enable.action delete.action ways.factor ways.passkeys`,
    common: "copy",
  },
  bots: { consoleFrame: "names.bots", consolePeople: "bots.create bots.search name bots.owner" },
  invites: { consoleFrame: "names.invites", consoleCommunities: "invites.search invites.revoke" },
  reports: {
    consoleFrame: "names.reports",
    consoleCommunities: "messages.byLink reports.kind(cases.reports.title cases.appeals.title) messages.messageLink",
    cases: `queue.show(queue.open queue.decided) categories reports.context measures.delete measures.ban reports.answer
      appeals.answer`,
    safety: "report.place",
  },
  communities: {
    consoleFrame: "names.communities",
    consoleCommunities: "create.title search name owner export.action transfer.action erase.action delete.action",
    formerGuilds: "deleted.action erase.action console.title console.owner",
  },
  imports: {
    imports: "title from list.title stages.label prepare",
    "claims.objection": "title add.title lift.title id",
    "imports.sources": "discord.title dce.title slack.title hearth.title live.title",
    "imports.bot": "title address token again connect choose",
    "imports.files": "choose folder check delete title uploading there",
    common: "cancel",
  },
  storage: { consoleFrame: "names.storage", consoleCommunities: "search storage.measure" },
  settings: {
    consoleFrame: "names.settings",
    consoleSettings: "parts",
    "consoleSettings.fields": `server registration.mode.label registration.guests.label
      archive.enabled.label dms.allow_encryption.label communities.creators.label
      discovery.enabled.label moderation.keep_deleted_hours.label limits applications.creators.label
      applications.per_person.label interactions.answer_seconds.label media gifs.provider.label gifs.client_key.label
      gifs.api_key.label gifs.rating.label previews`,
  },
  retention: { consoleFrame: "names.retention", retention: "fields forever keepPins includeDms save remove review" },
  mail: {
    consoleFrame: "names.mail",
    "consoleSettings.mail": "server test to send push",
    "consoleSettings.fields": `mail.server.label mail.sender.label mail.tls.label mail.port.label mail.user.label
      mail.password.label mail.text.label push.contact.label push.content.label`,
  },
  backups: {
    consoleRestore: `title test restore restoreLocal elsewhere earlier steps.label ready.action ready.discard confirm.title
      confirm.sure kept.action place.title place.folder place.hostKey key.backup(consoleServer.backups.failed) key.label
      key.file`,
    common: "cancel",
    "consoleServer.backups": `place.kind(place.kinds) place.hints list local.list local.delete.action key.title key.replace
      key.create key.dialog key.download key.kept(key.former) place.title schedule`,
    consoleSettings: "fields.backups",
    consoleFrame: "names.backups",
    "consoleRestore.restrictions": "title kind(kinds) liftAll keepAll lift",
  },
  certificate: {
    consoleFrame: "names.certificate",
    consoleServer: "certificate.title certificate.more",
    consoleSettings: "fields.tls.more_names.label",
  },
  updates: {
    consoleFrame: "names.updates",
    "consoleServer.updates": "turnOn title notes notices back.title",
    consoleSettings: "fields.updates.url.label",
    consoleRestore: "rollback.action kept.action confirm.sure",
  },
  voice: {
    consoleFrame: "names.voice",
    "consoleServer.voice": "rooms processes check browser network limits",
    callTest: "title",
    voiceCheck: "again",
    consoleSettings: "fields.voice",
  },
  checks: { consoleFrame: "names.checks", "consoleServer.checks": "doctor data compaction search stats restart" },
  log: { consoleFrame: "names.log", consolePeople: "log.search" },
};
