// Leads old links, replies and notices to messages that have moved.
import { type Accessor, createEffect, createSignal, onCleanup } from "solid-js";
import { findMoved, type Moved, NOT_MOVED } from "../../../actions/messages/moves.ts";
import type { Id } from "../../../core/api/types.ts";
import { listen } from "../../../store/index.ts";
import { place } from "../../../store/shell/place.ts";
import { navigate } from "../../../ui/router.ts";

/** Open a message that a channel lacks in its new channel. Return whether the user has left. */
export async function followMove(guildId: Id | null | undefined, channelId: Id, messageId: Id): Promise<boolean> {
  const before = { ...place() };
  const { message: moved } = guildId ? await findMoved(guildId, messageId).catch(() => NOT_MOVED) : NOT_MOVED;
  if (place().channel !== before.channel) return true;
  if (!moved || moved.channel_id === channelId) return false;
  // Back would return to the old link, and be led here again.
  const replace = (before.message ?? before.channel) === messageId;
  navigate(`/channels/${guildId}/${moved.channel_id}/${moved.id}`, { replace });
  return true;
}

/** Keep a moved message current while `wanted` names it. Undefined until the server has answered. */
export function watchMoved(guildId: Id | undefined, wanted: Accessor<Id | undefined>): Accessor<Moved | undefined> {
  const [moved, setMoved] = createSignal<Moved>();
  createEffect(() => {
    const id = wanted();
    if (!id || !guildId) return void setMoved(NOT_MOVED);
    let latest = 0;
    const load = async () => {
      const attempt = ++latest;
      const found = await findMoved(guildId, id).catch(() => NOT_MOVED);
      if (attempt === latest) setMoved(found);
    };
    const stop = listen((name, payload) => {
      const { id: changedId, ids } = (payload ?? {}) as { id?: Id; ids?: Id[] };
      if (name === "READY" || (name.startsWith("MESSAGE") && (changedId === id || ids?.includes(id)))) void load();
    });
    onCleanup(() => {
      stop();
      latest++;
    });
    setMoved(undefined);
    void load();
  });
  return moved;
}
