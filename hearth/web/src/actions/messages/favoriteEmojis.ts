// Adds and removes favorite emoji, which all of the user's devices share.
import type { Emoji } from "../../core/api/types.ts";
import { pickers } from "../../i18n/pickers.ts";
import { guilds } from "../../store/guilds/guilds.ts";
import { changeSettings } from "../users/settings.ts";

/** The server has the same limit. */
const MAX_FAVORITE_EMOJIS = 100;

/** Return how the setting names an emoji. A custom one has its ID, which outlasts a new name. */
export const emojiKey = (emoji: Emoji): string => emoji.id ?? emoji.name ?? "";

export const isCustomKey = (key: string): boolean => /^\d+$/.test(key);

const exists = (key: string) =>
  !isCustomKey(key) || Object.values(guilds).some(({ emojis }) => emojis.some(({ id }) => id === key));

export function setFavoriteEmoji(emoji: Emoji, isOn: boolean): Promise<void> {
  return changeSettings((old) => {
    let keys = old.favorite_emojis.filter((key) => key !== emojiKey(emoji));
    // An emoji that is gone has no tile to remove it with. It stays until its place is needed, since access may return.
    if (isOn && keys.length >= MAX_FAVORITE_EMOJIS) keys = keys.filter(exists);
    if (isOn) keys.push(emojiKey(emoji));
    if (keys.length > MAX_FAVORITE_EMOJIS) throw new Error(pickers.emoji.tooManyFavorites({ count: MAX_FAVORITE_EMOJIS }));
    return { favorite_emojis: keys };
  });
}
