// The members of the threads whose member list was on screen.
import { createStore, reconcile } from "solid-js/store";
import type { ThreadMember } from "../../core/threads/threads.ts";
import type { Id, Member } from "../../core/api/types.ts";
import { channels } from "../guilds/channels.ts";
import { noteMember } from "../guilds/guilds.ts";
import { addStore } from "../index.ts";

const [threadMembers, setThreadMembers] = createStore<Record<Id, Id[] | undefined>>({});
export { threadMembers };

/** Note all members of a thread, or forget them. */
export const noteThreadMembers = (threadId: Id, ids: Id[] | undefined): void => setThreadMembers(threadId, ids);

addStore({
  reducers: {
    READY: () => setThreadMembers(reconcile({})),
    THREAD_MEMBERS_UPDATE(d: { id: Id; added_members?: (ThreadMember & { member?: Member })[]; removed_member_ids?: Id[] }) {
      const [had, guildId] = [threadMembers[d.id], channels[d.id]?.guild_id];
      if (!had || !guildId) return;
      for (const { member } of d.added_members ?? []) if (member) noteMember(guildId, member);
      const added = (d.added_members ?? []).flatMap((one) => one.user_id ?? []);
      noteThreadMembers(d.id, [...new Set([...had, ...added])].filter((id) => !d.removed_member_ids?.includes(id)));
    },
  },
});
