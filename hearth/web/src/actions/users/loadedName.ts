// Names a user whom the server refers to by ID alone, such as the creator of a thread.
import { createEffect, untrack } from "solid-js";
import type { Id } from "../../core/api/types.ts";
import { nameIn } from "../../store/guilds/guilds.ts";
import { session } from "../../store/users/session.ts";
import { users } from "../../store/users/users.ts";
import { loadUsers } from "../messages/markup/quotedUsers.ts";
import { meetMembers } from "../messages/messages.ts";

/** Load a user, who may have left the guild. The accessor returns their name once it is known. */
export function createLoadedName(guildId: () => Id | undefined, userId: () => Id | null | undefined): () => string | undefined {
  createEffect(() => {
    const guild = guildId();
    const id = userId();
    // The server sends "0" for a thread without an owner.
    if (!id || id === "0" || session.connection !== "ready") return;
    untrack(() => {
      meetMembers(guild, [id]);
      void loadUsers([id]);
    });
  });
  return () => {
    const id = userId();
    return id && users[id] ? nameIn(guildId(), id) : undefined;
  };
}
