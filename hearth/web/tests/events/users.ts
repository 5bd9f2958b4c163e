// Handlers that maintain the session, its settings, and other users.
import { expect, onTestFinished, vi } from "vitest";
import "../../src/actions/users/strangers.ts";
import { prepare } from "../../src/actions/shell/offline.ts";
import { beginConversation, isMember, NO_CONTACTS, NO_KEYS } from "../../src/core/e2ee/contacts.ts";
import { eraseKeys, keyState, keyStoreOf, keySyncCause } from "../../src/store/e2ee/keys.ts";
import * as offlineCopy from "../../src/store/shell/known.ts";
import { listen } from "../../src/store/index.ts";
import { game } from "../../src/store/users/game.ts";
import { notes } from "../../src/store/users/notes.ts";
import { relationships } from "../../src/store/users/relationships.ts";
import { newestEventId, unseenAlertId } from "../../src/store/users/securityAlerts.ts";
import { serverAlerts } from "../../src/store/console/serverAlerts.ts";
import { session } from "../../src/store/users/session.ts";
import { settings } from "../../src/store/users/settings.ts";
import { customStatusOf, statusOf, users } from "../../src/store/users/users.ts";
import { ann, bob, cat, GROUP, GUILD, guild, M1, member, message, NEW, OTHER_GUILD, ready, receive, user } from "../support/session.ts";
import type { Row, Table } from "./table.ts";
import { serverConfig } from "../../src/store/shell/serverConfig.ts";

const robert = user(bob.id, "robert");
const idle = { user: { id: bob.id }, status: "idle", activities: [{ type: 4, name: "Custom Status", state: "Baking" }] };
const profile = () => [users[bob.id]?.username, statusOf(bob.id), customStatusOf(bob.id)?.state];
const renames = (payload: object): Row => ({ sets }) => sets(payload, () => users[bob.id]?.username, "robert");
const updatesProfile = (payload: object): Row => ({ sets }) => sets(payload, profile, ["robert", "idle", "Baking"]);

const friend = { id: bob.id, type: 1 };
const blocked = { id: cat.id, type: 2 };
const changesRelationships = (payload: object, expected: object[]): Row => ({ sets }) => {
  receive("READY", ready({ relationships: [friend, blocked] }));
  sets(payload, () => Object.values(relationships), expected);
};

/** Start with an online user who shares only `shared` with ann. */
const forgetsStatus = (shared: object, payload: object): Row => ({ sets, keeps }) => {
  receive("PRESENCE_UPDATE", idle);
  keeps(payload, () => statusOf(bob.id));
  receive("READY", ready({ guilds: [], presences: [idle], ...shared }));
  sets(payload, () => statusOf(bob.id), "offline");
};
const dm = { id: NEW, type: 1, recipients: [bob], last_message_id: M1 };

function closeDmAsStranger(): void {
  receive("READY", ready({ guilds: [], private_channels: [dm] }));
  vi.stubGlobal("fetch", () => Promise.resolve({ ok: true, status: 200, headers: new Headers(), json: () => [idle] }));
  receive("PRESENCE_UPDATE", { ...idle, status: "offline" });
}

function dropsFromOfflineCopy(lost: { id: string; type?: number }): Row {
  return async ({ eventuallySets }) => {
    const store = vi.spyOn(offlineCopy, "keepKnown");
    await prepare();
    receive("READY", ready());
    await eventuallySets(lost, () => store.mock.lastCall?.[0].world.includes(`{"id":"${lost.id}"`), false);
  };
}

export const userRows: Table = {
  "actions/users/strangers.ts": {
    async READY({ eventuallySets }) {
      vi.stubGlobal("fetch", () => Promise.resolve({ ok: true, status: 200, headers: new Headers(), json: () => [idle] }));
      // The partner's first message opens the DM on their side, which no event reports.
      onTestFinished(listen((name) => name === "READY" && receive("MESSAGE_CREATE", message(M1, { channel_id: dm.id }))));
      await eventuallySets(ready({ guilds: [], private_channels: [dm] }), () => statusOf(bob.id), "idle");
    },
    async CHANNEL_CREATE({ eventuallySets }) {
      receive("READY", ready({ guilds: [] }));
      vi.stubGlobal("fetch", () => Promise.resolve({ ok: true, status: 200, headers: new Headers(), json: () => [idle] }));
      await eventuallySets(dm, () => statusOf(bob.id), "idle");
    },
    async MESSAGE_CREATE({ eventuallySets }) {
      closeDmAsStranger();
      await eventuallySets(message(M1, { channel_id: dm.id }), () => statusOf(bob.id), "idle");
    },
    PRESENCE_UPDATE({ sets }) {
      closeDmAsStranger();
      sets({ ...idle, status: "dnd" }, () => statusOf(bob.id), "dnd");
      receive("MESSAGE_CREATE", message(M1, { channel_id: dm.id }));
      expect(statusOf(bob.id)).toBe("dnd");
    },
    RELATIONSHIP_ADD: forgetsStatus({ private_channels: [dm] }, { id: bob.id, type: 2 }),
    RELATIONSHIP_REMOVE: forgetsStatus({ relationships: [friend] }, friend),
    CHANNEL_DELETE: forgetsStatus({ private_channels: [dm] }, dm),
    GUILD_MEMBER_REMOVE: forgetsStatus({ guilds: [guild(GUILD)] }, member(bob)),
    GUILD_DELETE: forgetsStatus({ guilds: [guild(GUILD)] }, { id: GUILD }),
    async PRESENCES_UPDATE({ sets, keeps }) {
      const status = () => statusOf(bob.id);
      const start = (more: object) => receive("READY", ready({ guilds: [guild(GUILD)], presences: [idle], ...more }));
      const grown = { presences: [], large_guild_id: GUILD };
      start({ relationships: [friend] });
      keeps(grown, () => [status(), statusOf(ann.id)]);
      start({ guilds: [guild(GUILD), guild(OTHER_GUILD)] });
      keeps(grown, status);
      start({});
      keeps({ presences: [] }, status);
      sets(grown, status, "offline");
      start({ private_channels: [dm] });
      // Only the server knows whether a DM keeps the status visible.
      vi.stubGlobal("fetch", () => Promise.resolve({ ok: true, status: 200, headers: new Headers(), json: () => [idle] }));
      sets(grown, status, "offline");
      await vi.waitFor(() => expect(status()).toBe("idle"));
    },
  },
  "store/e2ee/keys.ts": {
    DM_KEYS_UPDATE({ invalidates }) {
      receive("DM_KEYS_UPDATE", { card: "hash" });
      invalidates({ card: "hash" }, keySyncCause);
    },
    CHANNEL_RECIPIENT_REMOVE({ sets }) {
      const contacts = beginConversation(NO_CONTACTS, GROUP, "0", [{ user: bob.id, key: "", recipient: "" }], []);
      keyStoreOf(ann.id).write({ ...NO_KEYS, contacts });
      onTestFinished(() => eraseKeys(ann.id));
      sets({ channel_id: GROUP, user: bob }, () => isMember(keyState().contacts, GROUP, bob.id), false);
    },
  },
  "store/users/session.ts": {
    DM_KEYS_UPDATE: ({ sets }) => sets({ card: "hash" }, () => session.me?.dm_card, "hash"),
    READY({ sets }) {
      const payload = ready({ user: cat, session_id: "second", auth_session_id_hash: "hash" });
      sets(payload, () => [session.phase, session.me, session.sessionId, session.authSessionHash], ["in", cat, "second", "hash"]);
    },
    USER_UPDATE({ sets, keeps }) {
      keeps(robert, () => session.me);
      sets({ ...ann, username: "anna" }, () => session.me?.username, "anna");
    },
    RESUMED({ sets }) {
      sets({ now: 1 }, () => session.isSameProcess, true);
      sets({}, () => session.isSameProcess, false);
      sets({ server: { web_client: { assets: ["a.js"], bucket: null } } }, () => session.webClient?.assets[0], "a.js");
      sets({}, () => session.webClient, null);
    },
    AUTH_SESSION_CHANGE({ sets, keeps }) {
      sets({ auth_session_id_hash: "hash" }, () => session.authSessionHash, "hash");
      keeps({}, () => session.authSessionHash);
    },
  },
  "store/shell/serverConfig.ts": {
    READY({ sets }) {
      sets(ready({ server_config: { gif_provider: "KLIPY" } }), () => serverConfig().gif_provider, "KLIPY");
      sets(ready(), () => serverConfig().gif_provider, null);
    },
    SERVER_CONFIG_UPDATE: ({ sets }) => sets({ gif_provider: "GIPHY" }, () => serverConfig().gif_provider, "GIPHY"),
  },
  "store/users/settings.ts": {
    READY({ sets }) {
      sets(ready({ user_settings: { status: "dnd" } }), () => settings.status, "dnd");
      sets(ready(), () => settings.status, "online");
    },
    USER_SETTINGS_UPDATE({ sets, keeps }) {
      const all = {
        status: "idle", locale: "en-GB", gif_consent: "KLIPY", guild_checklists: [GUILD], favorite_channels: ["7"], restricted_guilds: [OTHER_GUILD], default_guilds_restricted: true,
        encryption_hint_seen: false, favorite_emojis: ["🦆"], friend_source_flags: { mutual_guilds: true }, custom_status: { text: "Baking" },
        guild_folders: [{ id: 1, name: "Clubs", color: 5, guild_ids: [GUILD] }],
      };
      sets(all, () => settings, all);
      keeps({}, () => settings);
      const cleared = { default_guilds_restricted: false, custom_status: null };
      sets(cleared, () => settings, { ...all, ...cleared });
    },
  },
  "store/users/users.ts": {
    READY({ sets }) {
      sets(ready({ guilds: [guild(GUILD, { members: [member(robert)], presences: [idle] })] }), profile, ["robert", "idle", "Baking"]);
      sets(ready({ guilds: [] }), profile, ["bob", "offline", undefined]);
      sets(ready({ presences: [idle], sessions: [{ status: "dnd" }] }), () => [ann.id, bob.id].map(statusOf), ["dnd", "idle"]);
    },
    PRESENCE_UPDATE({ sets }) {
      sets(idle, profile, ["bob", "idle", "Baking"]);
      sets({ ...idle, status: "online", activities: [] }, profile, ["bob", "online", undefined]);
    },
    PRESENCES_UPDATE: ({ sets }) => sets({ presences: [idle] }, profile, ["bob", "idle", "Baking"]),
    GUILD_CREATE: updatesProfile(guild(NEW, { members: [member(robert)], presences: [idle] })),
    GUILD_MEMBERS_CHUNK: renames({ guild_id: GUILD, members: [member(robert)] }),
    USER_UPDATE({ sets }) {
      sets({ ...ann, avatar: "hash" }, () => users[ann.id]?.avatar, "hash");
      sets({ ...ann, avatar: "hash", global_name: "Anna" }, () => users[ann.id]?.global_name, "Anna");
    },
    MESSAGE_CREATE({ sets }) {
      sets(message(M1, { author: robert, mentions: [user(cat.id, "kit")] }), () => [bob, cat].map(({ id }) => users[id]?.username), ["robert", "kit"]);
    },
    GUILD_MEMBER_ADD: renames(member(robert)),
    GUILD_MEMBER_UPDATE: renames(member(robert)),
    RELATIONSHIP_ADD: renames({ ...friend, user: robert }),
    CHANNEL_CREATE: renames({ id: NEW, type: 1, recipients: [robert] }),
    CHANNEL_UPDATE: renames({ id: GROUP, type: 3, recipients: [robert] }),
    CHANNEL_RECIPIENT_ADD: renames({ channel_id: GROUP, user: robert }),
  },
  "store/users/relationships.ts": {
    READY: changesRelationships(ready({ relationships: [blocked] }), [blocked]),
    RELATIONSHIP_ADD: changesRelationships({ id: NEW, type: 3 }, [friend, blocked, { id: NEW, type: 3 }]),
    RELATIONSHIP_UPDATE: changesRelationships({ id: bob.id, nickname: "Bo" }, [{ ...friend, nickname: "Bo" }, blocked]),
    RELATIONSHIP_REMOVE: changesRelationships(blocked, [friend]),
  },
  "store/users/notes.ts": {
    READY({ sets }) {
      sets(ready({ notes: { [bob.id]: "potter" } }), () => notes[bob.id], "potter");
      sets(ready(), () => notes[bob.id], undefined);
    },
    USER_NOTE_UPDATE({ sets }) {
      for (const note of ["potter", ""]) sets({ id: bob.id, note }, () => notes[bob.id], note);
    },
  },
  "store/users/game.ts": {
    VOICE_REMOTE_SIGNAL({ sets, keeps }) {
      vi.useFakeTimers();
      onTestFinished(() => void vi.useRealTimers());
      const name = () => game()?.name;
      const report = (remote_id: string, name?: string) => ({ remote_id, action: "activity", activity: name && { name } });
      sets(report("1", "Chess"), name, "Chess");
      keeps({ remote_id: "1", action: "press" }, name);
      keeps(report("2", "Go"), name);
      sets(report("1"), name, undefined);
      sets(report("2", "Go"), name, "Go");
      vi.advanceTimersByTime(20_000);
      keeps(report("2", "Go"), game);
      vi.advanceTimersByTime(20_000);
      expect(name()).toBe("Go");
      // The companion has crashed.
      vi.advanceTimersByTime(5000);
      expect(game()).toBeNull();
    },
  },
  "store/users/securityAlerts.ts": {
    READY({ sets }) {
      sets(ready({ security_alert_id: "7" }), unseenAlertId, "7");
      sets(ready(), unseenAlertId, undefined);
    },
    SECURITY_EVENT_CREATE({ sets, keeps }) {
      sets({ id: "8", alert: true }, unseenAlertId, "8");
      keeps({ id: "9", alert: false }, unseenAlertId);
      sets({ id: "10", alert: false }, newestEventId, "10");
    },
  },
  "store/console/serverAlerts.ts": {
    READY({ sets }) {
      receive("SERVER_ALERTS_UPDATE", { alerts: [{ key: "disk" }] });
      sets(ready(), serverAlerts, []);
    },
    SERVER_ALERTS_UPDATE({ sets }) {
      for (const alerts of [[{ key: "disk" }], []]) sets({ alerts }, serverAlerts, alerts);
    },
  },
  "actions/shell/offline.ts": {
    async READY({ eventuallySets }) {
      const store = vi.spyOn(offlineCopy, "keepKnown");
      await prepare();
      await eventuallySets(ready({ guilds: [guild(NEW, { name: "Cave" })] }), () => store.mock.lastCall?.[0].world, expect.stringContaining("Cave"));
    },
    GUILD_DELETE: dropsFromOfflineCopy({ id: GUILD }),
    CHANNEL_DELETE: dropsFromOfflineCopy({ id: GROUP, type: 3 }),
  },
};
