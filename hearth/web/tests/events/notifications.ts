// Handlers for read states, notifications and hints.
import { vi } from "vitest";
import { startAlerts } from "../../src/parts/notifications/alerts.ts";
import * as windows from "../../src/parts/notifications/leader.ts";
import { setCallSound, setMessageSound, setWanted } from "../../src/store/notifications/alertPrefs.ts";
import { notePreferences, preferences } from "../../src/store/notifications/alerts.ts";
import { mutedGuild } from "../../src/store/notifications/notify.ts";
import { hasNews, isKeptUnread, reads, totalMentions } from "../../src/store/notifications/reads.ts";
import { onStale } from "../../src/store/notifications/stale.ts";
import * as install from "../../src/ui/install.ts";
import * as media from "../../src/ui/media.ts";
import {
  ann,
  bob,
  cat,
  GROUP,
  GUILD,
  M1,
  M2,
  M3,
  message,
  NEW,
  OTHER_GUILD,
  OTHER_TEXT,
  ready,
  receive,
  ROLE,
  storedChannel,
  TEXT,
  THREAD,
  thread,
} from "../support/session.ts";
import type { Row, Table } from "./table.ts";
import { savedEntry } from "./messages.ts";

const mention = (id: string, more = {}) => message(id, { mentions: [ann], ...more });
const receiveMentions = (...ids: string[]) => ids.forEach((id) => receive("MESSAGE_CREATE", mention(id)));
const readState = () => [reads[TEXT]?.last, reads[TEXT]?.mentions, isKeptUnread(TEXT)];
const muted = () => [GUILD, OTHER_GUILD, undefined].map(mutedGuild);
const guildSettings = (id: string | null) => ({ guild_id: id, muted: true, channel_overrides: [] });

function staleChannels(): () => string[] {
  const ids: string[] = [];
  onStale((id) => ids.push(id));
  return () => ids;
}

/** Start with a notification about M2, and compare the texts of the open ones. */
const changesNotifications =
  (payload: object, expected: string[], ignored?: object, prepare?: () => void): Row =>
  async ({ eventuallySets, keeps }) => {
    const open = new Map<string, string>();
    vi.stubGlobal(
      "Notification",
      class {
        static permission = "granted";
        close: () => void;
        constructor(title: string, { tag = "", body = "" }: NotificationOptions) {
          open.set(tag, tag.startsWith("call") ? title : body);
          this.close = () => open.delete(tag);
        }
      },
    );
    vi.spyOn(document, "hasFocus").mockReturnValue(false);
    vi.spyOn(windows, "isLeader").mockReturnValue(true);
    setWanted(true);
    setMessageSound(false);
    setCallSound(false);
    notePreferences({ ...preferences });
    startAlerts();
    receiveMentions(M2);
    prepare?.();
    await vi.runOnlyPendingTimersAsync();
    const texts = () => [...open.values()];
    if (ignored) keeps(ignored, texts);
    await eventuallySets(payload, texts, expected);
  };

function ring(): void {
  receive("MESSAGE_CREATE", message(M3, { channel_id: GROUP, type: 3, content: "" }));
  receive("CALL_CREATE", {
    channel_id: GROUP,
    message_id: M3,
    ringing: [ann.id],
    voice_states: [{ user_id: bob.id, channel_id: GROUP }],
  });
}

export const notificationRows: Table = {
  "store/notifications/reads.ts": {
    READY({ sets }) {
      sets(ready({ read_state: { entries: [{ id: TEXT, last_message_id: M1, mention_count: 2 }] } }), readState, [M1, 2, false]);
      sets(ready(), totalMentions, 0);
    },
    MESSAGE_CREATE({ sets, keeps }) {
      keeps(message(M1, { mentions: [cat], mention_roles: [ROLE] }), totalMentions);
      sets(mention(M2), totalMentions, 1);
      sets(mention(M3, { author: ann, keeps_unread: false }), readState, [M3, 0, false]);
      receive("RELATIONSHIP_ADD", { id: bob.id, type: 2 });
      keeps(mention(M1, { channel_id: OTHER_TEXT }), totalMentions);
    },
    MESSAGE_ACK({ sets, keeps }) {
      receiveMentions(M2);
      sets({ channel_id: TEXT, message_id: M1 }, readState, [M1, 1, false]);
      sets({ channel_id: TEXT, message_id: M2 }, readState, [M2, 0, false]);
      keeps({ channel_id: TEXT, message_id: M1 }, readState);
      sets({ channel_id: TEXT, message_id: M1, manual: true, mention_count: 1 }, readState, [M1, 1, true]);
    },
    MESSAGE_DELETE({ sets }) {
      receiveMentions(M1, M2, M3);
      sets({ channel_id: TEXT, id: M1 }, totalMentions, 2);
    },
    MESSAGE_DELETE_BULK({ sets }) {
      receiveMentions(M1, M2, M3);
      sets({ channel_id: TEXT, ids: [M1, M3] }, totalMentions, 1);
    },
    RECENT_MENTION_DELETE({ sets, keeps }) {
      receiveMentions(M1, M2);
      sets({ channel_id: TEXT, message_id: M1 }, totalMentions, 1);
      receive("MESSAGE_CREATE", mention(M3, { channel_id: GROUP }));
      keeps({ channel_id: GROUP, message_id: M3 }, totalMentions);
    },
    MESSAGE_UPDATE({ sets, keeps }) {
      receiveMentions(M2);
      const stale = staleChannels();
      keeps(message(M1, { edited_timestamp: "2030" }), stale);
      sets(message(M2, { edited_timestamp: "2030" }), stale, [TEXT]);
    },
    RECENT_MENTION_RESTORE: ({ sets }) => sets({ channel_id: TEXT, message_id: M1 }, staleChannels(), [TEXT]),
    MESSAGES_RESTORE: ({ sets }) => sets({ channel_id: TEXT, ids: [M1] }, staleChannels(), [TEXT]),
    THREAD_UPDATE({ sets, keeps }) {
      const reopenedIn = (year: string) =>
        thread(THREAD, { last_message_id: M1, thread_metadata: { archived: false, archive_timestamp: year } });
      receive("MESSAGE_CREATE", message(M1, { channel_id: THREAD }));
      keeps(reopenedIn("2021"), () => hasNews(storedChannel(THREAD)));
      sets(reopenedIn("2070"), () => hasNews(storedChannel(THREAD)), false);
    },
    CHANNEL_DELETE({ sets }) {
      for (const id of [TEXT, GROUP]) receive("MESSAGE_ACK", { channel_id: id, message_id: M1 });
      sets({ id: TEXT }, () => Object.keys(reads), [GROUP]);
    },
  },
  "store/notifications/notify.ts": {
    READY({ sets }) {
      sets(ready({ user_guild_settings: [guildSettings(GUILD)] }), muted, [true, false, false]);
      sets(ready({ user_guild_settings: { entries: [guildSettings(null)] } }), muted, [false, false, true]);
    },
    USER_GUILD_SETTINGS_UPDATE({ sets }) {
      sets(guildSettings(GUILD), muted, [true, false, false]);
      sets(guildSettings(null), muted, [true, false, true]);
    },
  },
  "parts/notifications/alerts.ts": {
    MESSAGE_UPDATE: changesNotifications(mention(M2, { content: "bye" }), ["bob: bye"], mention(M1)),
    MESSAGE_CREATE: changesNotifications(
      mention(M3, { channel_id: GROUP, content: "psst" }),
      ["bob: hello", "bob: psst"],
      mention(M1, { channel_id: THREAD, author: ann }),
    ),
    MESSAGE_ACK: changesNotifications({ channel_id: TEXT, message_id: M2 }, [], { channel_id: TEXT, message_id: M1 }),
    MESSAGE_DELETE: changesNotifications({ channel_id: TEXT, id: M2 }, [], { channel_id: TEXT, id: M1 }),
    MESSAGE_DELETE_BULK: changesNotifications({ channel_id: TEXT, ids: [M1, M2] }, [], { channel_id: TEXT, ids: [M1, M3] }),
    CALL_UPDATE: changesNotifications(
      { channel_id: GROUP, ringing: [], missed: [ann.id] },
      ["bob: hello", "Missed call from bob"],
      undefined,
      ring,
    ),
    CALL_DELETE: changesNotifications({ channel_id: GROUP }, ["bob: hello", "Missed call from bob"], undefined, ring),
    MESSAGE_REMINDER_DUE: changesNotifications(savedEntry(M1, "buy clay"), ["bob: hello", "buy clay"]),
    GUILD_SCHEDULED_EVENT_REMINDER: changesNotifications(
      { guild_id: GUILD, guild_scheduled_event_id: NEW, title: "Fair", body: "Starts soon" },
      ["bob: hello", "Starts soon"],
    ),
    NOTIFICATION_PREFERENCES_UPDATE({ sets }) {
      startAlerts();
      sets({ ...preferences, keywords: ["kiln"] }, () => preferences.keywords, ["kiln"]);
    },
  },
  "parts/shell/hints/hints.ts": {
    async MESSAGE_CREATE({ sets, keeps }) {
      // The module remembers the user's first message, so it must not see those of other rows.
      vi.stubGlobal("isSecureContext", false);
      const { currentHint } = await import("../../src/parts/shell/hints/hints.ts");
      vi.spyOn(media, "touch").mockReturnValue(true);
      vi.spyOn(install, "canInstall").mockReturnValue(true);
      keeps(message(M1), currentHint);
      keeps(message(M2, { author: ann, type: 7 }), currentHint);
      sets(message(M3, { author: ann }), currentHint, "install");
    },
  },
};
