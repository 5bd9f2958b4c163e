// Fetches the server's unread states whenever something that they depend on has changed.
import { batch, createEffect, createRoot, untrack } from "solid-js";
import { request } from "../../api/client.ts";
import { Refusal } from "../../core/api/refusal.ts";
import type { UnreadStateObject } from "../../core/api/schema.ts";
import type { Id } from "../../core/api/types.ts";
import { isArchived } from "../../core/threads/threads.ts";
import { channels, hasMessageAccess, isVoice, setChannelActivity } from "../../store/guilds/channels.ts";
import { guilds } from "../../store/guilds/guilds.ts";
import { outdate } from "../../store/messages/messages.ts";
import { countingRule, hasNews, reads, setReadState } from "../../store/notifications/reads.ts";
import { type Audience, invalidateRecount, onStale, unreadVersion } from "../../store/notifications/stale.ts";
import { isBlocked, relationships } from "../../store/users/relationships.ts";
import { session } from "../../store/users/session.ts";
import { unconfirmed } from "./readMarks.ts";

/** Time in which a series of changes shares one request. */
const DELAY_MS = 300;
/** Random delays keep the requests of a guild's members at about 50 a second. */
const JITTER_MS_PER_MEMBER = 20;
const RETRY_MS = 5000;

/** The stale channels of each planned request. */
const batches = new Map<string, Set<Id>>();

function schedule(channelId: Id, audience: Audience, delayMs = DELAY_MS): void {
  const channel = channels[channelId];
  if (!channel) return;
  invalidateRecount(channelId);
  const guild = guilds[channel.guild_id ?? ""];
  const key = `${guild && !isArchived(channel) ? guild.id : channelId} ${audience}`;
  if (batches.get(key)?.add(channelId)) return;
  const ids = new Set([channelId]);
  batches.set(key, ids);
  const jitterMs = audience === "members" ? Math.random() * (guild?.member_count ?? 0) * JITTER_MS_PER_MEMBER : 0;
  setTimeout(() => {
    batches.delete(key);
    // The server's state would undo a read mark that it does not have yet.
    for (const id of ids) if (unconfirmed.has(id)) schedule(id, audience);
    const readable = [...ids].filter((id) => hasMessageAccess(channels[id]) && !unconfirmed.has(id));
    void recount(readable, audience);
  }, delayMs + jitterMs);
}

const fingerprint = (id: Id) =>
  JSON.stringify([unreadVersion(id), reads[id], channels[id]?.last_message_id, channels[id]?.message_count]);

async function recount(ids: Id[], audience: Audience): Promise<void> {
  const first = channels[ids[0] ?? ""];
  if (!first || session.phase !== "in") return;
  const before = new Map(ids.map((id) => [id, fingerprint(id)]));
  try {
    const states =
      ids.length > 1 && first.guild_id
        ? await request<UnreadStateObject[]>("GET", `/guilds/${first.guild_id}/unread-states`)
        : [await request<UnreadStateObject>("GET", `/channels/${first.id}/unread-state`)];
    const byId = new Map(states.map((state) => [state.id, state]));
    batch(() => {
      for (const id of ids) {
        const state = byId.get(id);
        // The response may lack a change that arrived meanwhile, or a thread that was archived.
        if (state ? before.get(id) !== fingerprint(id) : isArchived(channels[id])) {
          schedule(id, audience);
        } else if (state && channels[id]) {
          setChannelActivity(state);
          setReadState(state);
        }
      }
    });
  } catch (error) {
    if (error instanceof Refusal && error.passing) for (const id of ids) schedule(id, audience, RETRY_MS);
  }
}

/** Recount a channel when it appears, and when its rule changes: by an event, a response or the end of a mute. */
function watchRules(): void {
  let rules = new Map<Id, string>();
  let sessionId: string | null = null;
  createEffect(() => {
    const before = rules;
    const blocked = Object.keys(relationships).filter(isBlocked).join();
    rules = new Map();
    for (const channel of Object.values(channels)) {
      const rule = countingRule(channel);
      if (rule === null) continue;
      rules.set(channel.id, rule + blocked);
      // READY has the current counts.
      if (sessionId !== session.sessionId || before.get(channel.id) === rule + blocked) continue;
      untrack(() => {
        const isNew = !before.has(channel.id);
        // Without access to a voice channel's chat, its events did not arrive.
        if (isNew && isVoice(channel)) outdate(channel.id);
        const mayDiffer = isNew ? channel.last_message_id || isVoice(channel) : hasNews(channel);
        if (mayDiffer || reads[channel.id]?.mentions) schedule(channel.id, isNew && !channel.member ? "members" : "user");
      });
    }
    sessionId = session.sessionId;
  });
}

let stop: (() => void) | undefined;

/** Keep the badges equal to the server's, from a login on. */
export function startRecounts(): void {
  stop?.();
  onStale(schedule);
  createRoot((dispose) => {
    stop = dispose;
    watchRules();
  });
}
