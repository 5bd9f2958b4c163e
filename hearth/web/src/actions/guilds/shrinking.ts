// Loads the members and statuses of a large guild that has become small. From then on, the server sends only their changes.
import type { Id } from "../../core/api/types.ts";
import { completeMembers, guilds, members } from "../../store/guilds/guilds.ts";
import { addStore } from "../../store/index.ts";
import { setStatus } from "../../store/users/users.ts";
import { command } from "../users/session.ts";
import type { MemberChunk } from "./members.ts";

/** A request gets no response if the connection or the guild's leader fails. */
const RETRY_MS = 10_000;

/** The unanswered requests by guild. Members who join meanwhile aren't in `knownIds`, and may be missing from the response. */
const pending = new Map<Id, { nonce: string; knownIds: Id[] }>();
let requestCount = 0;

function request(guildId: Id, nonce: string): void {
  if (pending.get(guildId)?.nonce !== nonce) return;
  command(8, { guild_id: guildId, query: "", limit: 0, presences: true, nonce });
  setTimeout(request, RETRY_MS, guildId, nonce);
}

addStore({
  reducers: {
    READY: () => pending.clear(),
    GUILD_DELETE: (d: { id: Id }) => pending.delete(d.id),
    PRESENCES_UPDATE: (d: { large_guild_id?: Id }) => pending.delete(d.large_guild_id ?? ""),
    // Only a small guild reports departures, starting with the one that has made it small.
    GUILD_MEMBER_REMOVE({ guild_id: id }: { guild_id: Id }) {
      if (!guilds[id]?.outgrown || pending.has(id)) return;
      const nonce = `members ${++requestCount}`;
      pending.set(id, { nonce, knownIds: Object.keys(members[id] ?? {}) });
      request(id, nonce);
    },
    GUILD_MEMBERS_CHUNK(d: MemberChunk) {
      const sent = pending.get(d.guild_id);
      if (!sent || sent.nonce !== d.nonce) return;
      pending.delete(d.guild_id);
      const ids = new Set(d.members.map(({ user }) => user.id));
      completeMembers(
        d.guild_id,
        sent.knownIds.filter((id) => !ids.has(id)),
      );
      for (const id of ids) setStatus(id, "offline");
      for (const { user, status, activities } of d.presences ?? []) setStatus(user.id, status, activities);
    },
  },
});
