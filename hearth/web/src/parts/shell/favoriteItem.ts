// The menu item that makes a channel a favorite, or pins a DM.
import { setFavorite } from "../../actions/users/favorites.ts";
import type { Channel } from "../../core/api/types.ts";
import { favorites as text } from "../../i18n/favorites.ts";
import { isFavorite } from "../../store/users/favorites.ts";
import type { MenuItem } from "../../ui/Menu.tsx";
import { attempt } from "../../ui/toast.tsx";

export function favoriteItem({ id, guild_id: guildId }: Channel): MenuItem {
  const isOn = isFavorite(id);
  const run = () => {
    void attempt(() => setFavorite(id, !isOn));
    // The row has moved, and lost the focus. The list stays where it is, for the next choice.
    queueMicrotask(() => document.querySelector<HTMLElement>(`[data-place="${id}"] > a`)?.focus({ preventScroll: true }));
  };
  if (guildId) return { text: isOn ? text.remove : text.add, icon: "star", run };
  return { text: isOn ? text.unpin : text.pin, icon: "pin", run };
}
