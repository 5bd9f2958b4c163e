// Tells a part of the screen about deleted messages, which the store can't tell from unloaded ones.
import { onCleanup } from "solid-js";
import type { Id } from "../../core/api/types.ts";
import { listen } from "../../store/index.ts";

/** Listen while the calling component lives. */
export function onDeleted(handle: (ids: Id[]) => void): void {
  onCleanup(
    listen((name, payload) => {
      if (name === "MESSAGE_DELETE") handle([(payload as { id: Id }).id]);
      if (name === "MESSAGE_DELETE_BULK") handle((payload as { ids: Id[] }).ids);
    }),
  );
}
