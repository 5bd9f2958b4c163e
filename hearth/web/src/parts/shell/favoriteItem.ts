// The menu item that makes a channel or a DM a favorite.
import { setFavorite } from "../../actions/users/favorites.ts";
import type { Channel } from "../../core/api/types.ts";
import { favorites as text } from "../../i18n/favorites.ts";
import { undoOffer } from "../../i18n/undoOffer.ts";
import { signedName } from "../../store/guilds/channels.ts";
import { isFavorite } from "../../store/users/favorites.ts";
import type { MenuItem } from "../../ui/Menu.tsx";
import { attempt } from "../../ui/toast.tsx";
import { sayWithUndo } from "../../ui/undoOffer.tsx";

export function favoriteItem(channel: Channel): MenuItem {
  const { id } = channel;
  const isOn = isFavorite(id);
  const run = () => {
    void attempt(async () => {
      await setFavorite(id, !isOn);
      if (isOn) sayWithUndo(undoOffer.removedFavorite({ name: signedName(channel) }), () => setFavorite(id, true));
    });
    // The row has moved, and lost the focus. The list stays where it is, for the next choice.
    queueMicrotask(() => document.querySelector<HTMLElement>(`[data-place="${id}"] > a`)?.focus({ preventScroll: true }));
  };
  return { text: isOn ? text.remove : text.add, icon: "star", run };
}
