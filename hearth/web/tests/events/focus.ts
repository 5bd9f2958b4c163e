// Handlers that track which channels of a large guild get events.
import { vi } from "vitest";
import { startFocus } from "../../src/actions/messages/focus.ts";
import * as gateway from "../../src/actions/users/session.ts";
import { channels, isLive } from "../../src/store/guilds/channels.ts";
import { place, stretches } from "../../src/store/messages/messages.ts";
import { notePreferences, preferences } from "../../src/store/notifications/alerts.ts";
import { connectionIs } from "../../src/store/users/session.ts";
import { statusOf } from "../../src/store/users/users.ts";
import { bob, GUILD, guild, M1, M3, message, ready, receive, TEXT } from "../support/session.ts";
import type { Row, Table } from "./table.ts";

let hasStarted = false;

/** Make the page request a focus without channels, and return the server's confirmation. */
function requestFocus(): object {
  if (!hasStarted) startFocus();
  hasStarted = true;
  const command = vi.spyOn(gateway, "command");
  connectionIs("ready");
  notePreferences({ ...preferences });
  place(TEXT, [message(M1)], "newest", { atEnd: true });
  receive("GUILD_CREATE", guild(GUILD, { member_count: 251 }));
  vi.advanceTimersByTime(1000);
  const sent = command.mock.lastCall?.[1] as { focus: { nonce: number } };
  return { nonce: sent.focus.nonce, quiet_ms: {} };
}

function whenFocused(payload: object, read: () => unknown, expected: unknown): Row {
  return ({ sets }) => {
    receive("FOCUS_UPDATE", requestFocus());
    sets(payload, read, expected);
  };
}

export const focusRows: Table = {
  "actions/messages/focus.ts": {
    FOCUS_UPDATE: ({ sets }) => sets(requestFocus(), () => isLive(TEXT), false),
    READY: whenFocused(ready(), () => isLive(TEXT), true),
    RESUMED: whenFocused({}, () => isLive(TEXT), true),
    PRESENCES_UPDATE({ sets, keeps }) {
      const online = { user: { id: bob.id }, status: "online" };
      const status = () => statusOf(bob.id);
      requestFocus();
      receive("PRESENCE_UPDATE", online);
      keeps({ presences: [] }, status);
      keeps({ presences: [], guild_ids: [] }, status);
      keeps({ presences: [online], guild_ids: [GUILD] }, status);
      sets({ presences: [], guild_ids: [GUILD] }, status, "offline");
    },
    CHANNEL_HEADS_UPDATE: whenFocused({ [TEXT]: M3 }, () => channels[TEXT]?.last_message_id, M3),
    MESSAGE_CREATE: whenFocused(message(M3), () => stretches[TEXT]?.stale, true),
  },
};
