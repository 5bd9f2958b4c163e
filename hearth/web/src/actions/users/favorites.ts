// Adds and removes favorite channels and pinned DMs. Each request names one, so that devices don't undo each other's changes.
import { batch } from "solid-js";
import type { Id } from "../../core/api/types.ts";
import { favorites as text } from "../../i18n/favorites.ts";
import { channels } from "../../store/guilds/channels.ts";
import { apply } from "../../store/index.ts";
import { favoriteIds, isFavorite, MAX_FAVORITES, setPendingFavorites } from "../../store/users/favorites.ts";
import { settings } from "../../store/users/settings.ts";
import { requestDurably } from "../messages/unfinished.ts";
import { inTurn } from "../shell/inTurn.ts";

/** Each channel has its own queue, because a change is stored only once its turn has come. */
const queues = new Map<Id, ReturnType<typeof inTurn>>();
/** The newest unanswered change of each channel. */
const newest = new Map<Id, symbol>();

async function save(id: Id, isOn: boolean): Promise<void> {
  const send = queues.get(id) ?? inTurn();
  queues.set(id, send);
  const change = Symbol();
  newest.set(id, change);
  setPendingFavorites(id, isOn);
  const settle = () => {
    if (newest.get(id) !== change) return;
    newest.delete(id);
    setPendingFavorites(id, undefined);
  };
  try {
    await send(() => requestDurably(isOn ? "PUT" : "DELETE", `/users/@me/favorite-channels/${id}`));
  } catch (error) {
    settle();
    throw error;
  }
  // The event may come after the response.
  const saved = settings.favorite_channels;
  batch(() => {
    apply("USER_SETTINGS_UPDATE", { favorite_channels: isOn ? [...new Set([...saved, id])] : saved.filter((one) => one !== id) });
    settle();
  });
}

export async function setFavorite(id: Id, isOn: boolean): Promise<void> {
  if (isOn && !isFavorite(id) && favoriteIds().size >= MAX_FAVORITES) {
    // A channel that is gone has no menu to remove it with. It stays until its place is needed, since access may return.
    const gone = [...favoriteIds()].find((one) => !channels[one]);
    if (!gone) throw new Error(text.full({ count: MAX_FAVORITES }));
    await save(gone, false);
  }
  await save(id, isOn);
}
