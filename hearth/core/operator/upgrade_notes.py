"""The notes for operators who upgrade, keyed by data format.

A data format is the number of the newest migration. A note belongs to the first released format
that has its change, and applies to older data. A new note therefore needs a new migration, even an
empty one. `make tables` writes the notes to `docs/reference/upgrade-notes.md`.
"""

import re
from collections.abc import Iterable
from posixpath import normpath

NOTES: dict[int, tuple[str, ...]] = {
    100: (
        "Through `outside.proxy`, members can no longer reach internal hosts, or sites without"
        " HTTPS. Add those that you need to `outside.allowed_hosts`. Hosts in `NO_PROXY` are now"
        " reached directly, so check that variable.",
        "A community can have 10,000 [permission overwrites](../moderate/permissions.md) in all."
        " One that has more keeps them, but must remove some before it can add any.",
        "A script that adds a feed must send `is_public: true` if its URL has a path and no"
        " secret. Otherwise, the feed counts as"
        " [private](../moderate/automations.md#private-feeds). Existing feeds stay as they are.",
    ),
    96: (
        "From a version before 0.2.0, stop all workers and nodes before you start this one. You"
        " can roll back only to data format 76 or later. An older snapshot is a plain backup,"
        " which the [earlier version can"
        " restore](../operate/development-builds.md#return-to-a-format-below-76).",
        "`/metrics` always needs a token, even from the same machine. Unless you have set"
        " `metrics.token`, give your scraper the one that `hearth admin metrics-token` prints.",
        "If you use a [reverse proxy](../install/reverse-proxy.md), update your copy of its"
        " configuration from `hearth proxy` or `packaging/`. Then delete its old logs, whose URLs"
        " can contain secrets.",
        "A server with SQLite and LMDB now makes [local"
        " backups](../operate/backups.md#local-backups), the first one a minute after the"
        " upgrade. Plan for up to seven copies of the messages and metadata, or set"
        " `backups.local = false`. Tools that copy the data directory should keep hard links or"
        " skip `backups/local`. If you roll back for good, delete that directory.",
        "Local backups keep deleted content for the undo period, a week by default, and"
        " deletions that could be undone for up to twice that. Update your privacy notice."
        " `hearth admin compact --delete-backups` erases them at once.",
        "The alert `backup-offsite` stays until a backup has left the data's disk. If other"
        " tools back up the server, run `hearth backups external`.",
        "One person's files can take a quarter of the disk, unless you set `media.user_bytes` (0"
        " means no limit) or use a bucket. The limit now includes their bots and webhooks, and"
        " files that moderators can still restore. People above it keep their files, but can't"
        " add any.",
        "Uploads, exports and imports stop at the [`disk-low`"
        " level](../operate/monitoring.md#disk-space). If that alert is active, free some space"
        " first.",
        "Hearth refuses to start if most uploaded files are missing. [Mount their"
        " disk](../operate/files.md#files-on-another-disk), or run `hearth admin repair` if they"
        " are lost.",
        "A restore or rollback [keeps newer bans and other"
        " restrictions](../operate/restore.md#restrictions-that-stay). To undo a rogue"
        " administrator's, lift them afterward in the console, or with `hearth admin restriction"
        " lift`.",
        "`hearth admin guild delete` keeps the community for the undo period. Run `hearth admin"
        " guild erase` too, to free its space, vanity URL and IDs at once. Until a rolling"
        " upgrade ends, don't compact or import on a 0.2.0 node, which erases deleted"
        " communities.",
        "Tell owners to review their bots under Community settings → Integrations. A bot that"
        " has more permissions than the person who added it keeps them until that person is"
        " demoted or leaves. Before a manager leaves, another should take over their bots, feeds"
        " and follows.",
        "Existing [webhook URLs](../bots/webhooks.md) work until their creator is sanctioned or"
        " demoted, or leaves as a manager, or until that person's account is deleted. All"
        " managers saw the same URL, so owners should reset those that a former manager could"
        " have copied.",
        "Owners whose invites give roles get a notice, because moderators could copy those"
        " codes. They should replace the invites, and check who has the roles. From now on, an"
        " invite stops giving roles with management permissions when somebody who could see it is"
        " demoted or leaves.",
        "AutoMod alerts quote a message only if all of their readers, including bots, can read"
        " its channel. Restrict the alert channel to keep the quotes. Earlier alerts keep theirs"
        " until somebody deletes them.",
        "A syncing import pauses each channel that more roles can read here than at the source."
        " Restrict the channel to continue. Template links give private channels only to the"
        " community's administrators.",
        "Existing DMs become read-only for two people who share no community, until they are"
        " friends.",
        "The first start removes edited-out text from existing forwards, and bystanders'"
        " messages from decided reports. Only a backup keeps them.",
        "A password reset also [ends what the account added in the last 30"
        " days](../use/intruder.md#what-a-recovery-ends), including bot tokens and recently"
        " viewed webhook URLs. Its owner gets the list, and must issue new ones.",
        "An import refuses a truncated or damaged zip, so download it again. Export files that"
        " aren't Unicode are no longer read as Windows-1252. The check lists them, so that you"
        " can save them as UTF-8.",
        "Update your scripts: `POST /auth/login` takes `login`, and no longer `email`. Deleting"
        " or transferring a community with a user's token needs `password`. `PATCH"
        " /guilds/{id}/bots`, the `capped` fields, `bots_capped` in exports, the alert"
        " `future-ids`, and `copy` and `copy_lag_s` in `hearth cluster --json` are gone.",
        "Some schemas in the OpenAPI document have new names, such as `VoiceRoomObject`, so"
        " regenerate clients that use it. The manual's old addresses no longer redirect, so"
        " update your links.",
    ),
    77: (
        "Version 0.1.0 printed no upgrade notes. If you have upgraded this server before, read the"
        " [notes of the older formats](upgrade-notes.md) once.",
    ),
    76: (
        "With Cassandra, resolve an `other-copy` alert before you upgrade, with"
        " [`hearth admin confirm-data`](../reference/backups.md#unconfirmed-data). Otherwise,"
        " the new version doesn't start if other data has used the keyspace. `hearth upgrade`"
        " checks this before it installs, if its config file or shell has the storage settings.",
    ),
    73: (
        "If you skipped the setup page, the container image now [listens on the container's"
        " address](../install/docker.md#ports). To keep it on loopback, set"
        " `HEARTH_HTTP_LISTEN=127.0.0.1:8080`.",
    ),
    68: (
        "With single sign-on, a rejected token locks an account at once only if the provider"
        " reports a removal, as Keycloak does. Users of [other"
        " providers](../operate/sso-providers.md) get `grace_hours`, unless you set"
        ' `rejected_token = "lock"`.',
    ),
    66: (
        "With Cassandra, the first start adds the table `snapshots`, so it needs the `CREATE`"
        " permission.",
        "With Cassandra, the search index is split into `search/` in the background, or discarded"
        " if its format is outdated. A cluster copies large indexes to the bucket.",
        "`/readyz` fails while an external database is down. Point load balancers at"
        " `/readyz?role=rest`, which doesn't.",
    ),
    62: (
        "In a container, the setup page's proxy and tunnel choices listen on the container's"
        " address. If you publish port 8080, [restrict it to the"
        " host](../install/docker.md#through-a-tunnel). Containers on the host's network are"
        " unaffected.",
        "`gifs.api_key` keeps the GIF proxy, which needs your provider's approval. Without"
        " approval, switch to [direct mode](../operate/link-previews.md#gif-search).",
        "Bans from discord.py bots delete one day of messages, as on Discord, unless the bot passes"
        " `delete_message_seconds=0`.",
        "Follows of an age-restricted channel pause until the following channel is age-restricted"
        " too.",
        "Check the log for warnings about settings. Paths now expand `~` and `$NAME`, unless they"
        " exist as written.",
    ),
    55: (
        "With Cassandra, the first start [converts the"
        " keyspace](../operate/development-builds.md#upgrade-to-partitions). This can take hours,"
        " and chat is down meanwhile.",
        "A cluster needs `storage.counters` to spread its writes. [Valkey](../scale/valkey.md) then"
        " carries all events, so it needs more memory, and its outage stops writes. Extend a"
        " restrictive ACL first, or the nodes refuse to start. Login and quota counters reset"
        " once.",
    ),
    54: (
        "Link previews are on by default, so Hearth contacts linked sites. To keep them off, set"
        " `previews.enabled = false` first. Previews can store videos of up to 16 MB and copies of"
        " the images in bot embeds, and both count toward storage quotas.",
        "Verification levels apply to existing members without a role. If your server sends email,"
        " they need a verified address.",
        "Invites and webhooks of previously banned, kicked or disabled users are paused. [Managers"
        " can take them over](../moderate/sanctions.md).",
        "Banned users see the reason that a moderator enters. Reasons for earlier bans, and those"
        " from bots or the operator, stay private.",
    ),
    53: (
        "`/etc/hearth` should be private, and the Debian package takes care of this. If you"
        " installed the unit by hand and `/etc/passwd` has no `hearth` user, stop the service and"
        " socket, and [create the user and"
        " directory](../install/service.md#other-systemd-distributions). Then run"
        " `sudo sh -c 'chgrp hearth /etc/hearth/* && chmod 640 /etc/hearth/*'`.",
        "Certificate orders use `outside.proxy`. If you use an internal ACME server, make sure that"
        " the proxy can reach it.",
        "AutoMod keywords also match inside Chinese, Japanese and Thai sentences, so review your"
        " rules.",
        "The first start rebuilds the search index and erases remaining copies of deleted"
        " messages.",
        "A saved `restricted_guilds` setting also blocks existing DMs with non-friends, unless the"
        " two users share an unrestricted community. It applies in both directions.",
    ),
    50: (
        "Operators get full control through the new console. Review `hearth admin operator list`,"
        " or [disable the console](../operate/console.md#disable-the-console) first.",
    ),
}
"""Markdown, newest first. Links are relative to `docs/reference/`."""

_LINK = re.compile(r"\[([^\]]+)\]\(([^)]+)\)")


def get_data_format(migrations: Iterable[str]) -> int:
    """Return the data format that these migrations produce, or 0 if there are none."""
    return max((int(name.partition("_")[0]) for name in migrations), default=0)


def find_notes(data_format: int) -> list[str]:
    """Return the notes for an upgrade from a data format, as plain text."""
    notes = [note for since, group in NOTES.items() if since > data_format for note in group]
    return [_LINK.sub(_spell_out, note) for note in notes]


def _spell_out(link: re.Match[str]) -> str:
    page = normpath(f"docs/reference/{link[2]}")
    return f"{link[1]} ({page})"
