// The emoji picker: emoji of communities first, then all others by group.
import { createMemo, type JSX, Show } from "solid-js";
import { emojiTable as all, loadEmoji } from "../../../actions/messages/emojiNames.ts";
import { emojiKey, isCustomKey, setFavoriteEmoji } from "../../../actions/messages/favoriteEmojis.ts";
import { emojiUrl } from "../../../core/api/cdn.ts";
import type { Emoji } from "../../../core/api/types.ts";
import { favorites as favoriteWords } from "../../../i18n/favorites.ts";
import { pickers } from "../../../i18n/pickers.ts";
import { allowedEmojis, emojiGuilds } from "../../../store/guilds/channels.ts";
import { remembered } from "../../../store/shell/kept.ts";
import { skinTone } from "../../../store/shell/prefs.ts";
import { settings } from "../../../store/users/settings.ts";
import { IconButton } from "../../../ui/Button.tsx";
import { slim, touch } from "../../../ui/media.ts";
import type { MenuItem } from "../../../ui/Menu.tsx";
import { withoutKeyboard } from "../../../ui/text/withoutKeyboard.ts";
import { attempt } from "../../../ui/toast.tsx";
import { type Asked, docksPicker } from "./EmojiPickerHost.tsx";
import { type Group, Picker, type Tile } from "./Picker.tsx";
import { PickerPanel } from "./PickerPanel.tsx";
import { SkinTone } from "./SkinTone.tsx";
import { createResource } from "../../../ui/loading/resource.ts";

const [recent, setRecent] = remembered<Emoji[]>("recentEmoji", []);
const MOST_RECENT = 16;
const MOST_FOUND = 80;
const LANDSCAPE_COLUMNS = 14;
const ICONS = { smileys: "smile", people: "user", nature: "leaf", food: "cup", activities: "ball", places: "car", objects: "bulb", symbols: "heart", flags: "flag" } as const;

interface Named {
  text: string;
  names: string[];
}

function favoriteMenu(emoji: Emoji): MenuItem[] {
  const isFavorite = settings.favorite_emojis.includes(emojiKey(emoji));
  return [{ text: isFavorite ? favoriteWords.remove : favoriteWords.add, icon: "star", run: () => void attempt(() => setFavoriteEmoji(emoji, !isFavorite)) }];
}

/** Landscape has room for three rows, so recent emoji only fill up the last row of the favorites. */
function shareRow([first, second]: Group[]): Group[] {
  if (!first || !second) return first ? [first] : [];
  const [name, tiles, icon] = first;
  const others = second[1].filter(({ key }) => !tiles.some((tile) => tile.key === key));
  const length = Math.ceil(tiles.length / LANDSCAPE_COLUMNS) * LANDSCAPE_COLUMNS;
  return [[name, [...tiles, ...others].slice(0, length), icon]];
}

/** The picker opens with nearly 2,000 of these and renders a few dozen, so they compute their fields on demand. */
class UnicodeTile implements Tile {
  private readonly emoji: Named;
  private readonly onChoose: (emoji: Emoji) => void;

  constructor(emoji: Named, onChoose: (emoji: Emoji) => void) {
    this.emoji = emoji;
    this.onChoose = onChoose;
  }

  get words(): string {
    return this.emoji.names[0] ?? this.emoji.text;
  }

  get label(): string {
    return `:${this.words}:`;
  }

  get glyph(): string {
    return all()?.withTone(this.emoji.text, skinTone()) ?? this.emoji.text;
  }

  choose(): void {
    this.onChoose({ id: null, name: this.glyph });
  }

  menu(): MenuItem[] {
    return favoriteMenu({ id: null, name: this.glyph });
  }
}

export default function EmojiPicker(props: { asked: Asked; onClose: () => void }): JSX.Element {
  return (
    <PickerPanel label={pickers.emoji.label} at={props.asked.at} isForText={props.asked.several === "text"} onClose={props.onClose}>
      <EmojiGrid asked={props.asked} onClose={props.onClose} />
    </PickerPanel>
  );
}

/** `standardOnly` leaves out everything that may have an image. */
export function EmojiGrid(props: { asked: Omit<Asked, "at">; standardOnly?: boolean; onClose: () => void }): JSX.Element {
  // A resource would suspend the open panel around this grid.
  createResource(() => loadEmoji());
  // Rows must not move under a finger that picks several emoji.
  const recentAtOpen = props.standardOnly ? [] : recent();
  const isDocked = props.asked.several === "text" && docksPicker();
  const isLandscape = () => isDocked && !slim();
  const choose = (emoji: Emoji) => {
    const same = (one: Emoji) => one.id === emoji.id && one.name === emoji.name;
    setRecent([emoji, ...recent().filter((one) => !same(one))].slice(0, MOST_RECENT));
    props.asked.choose(emoji);
  };
  const tile = (emoji: Emoji, name: string): Tile => ({
    key: emojiKey(emoji),
    label: `:${name}:`,
    words: name.toLowerCase(),
    picture: emoji.id ? emojiUrl(emoji) : undefined,
    glyph: emoji.name ?? "",
    choose: () => choose(emoji),
    menu: () => favoriteMenu(emoji),
  });
  const storedTile = (emoji: Emoji) => tile(emoji, emoji.id ? (emoji.name ?? "") : (all()?.nameOf(emoji.name ?? "") ?? ""));
  const plain = (one: Named): Tile => new UnicodeTile(one, choose);
  const own = createMemo(() =>
    (props.standardOnly ? [] : emojiGuilds(props.asked.guildId)).map((guild): Group => [
      guild.id === props.asked.guildId ? pickers.thisCommunity : guild.name,
      allowedEmojis(guild).filter((one) => one.available !== false).map(({ id, name, animated }) => tile({ id, name, animated }, name ?? "")),
    ]),
  );
  const groups = createMemo((): Group[] => [
    ...own(),
    ...(all()?.GROUPS ?? []).map(([name, list]): Group => [pickers.emoji.groups[name], list.map(plain), ICONS[name]]),
  ]);
  const favorites = createMemo((): Group[] => {
    const keys = props.standardOnly ? [] : settings.favorite_emojis;
    // Custom emoji appear only where the user may use them.
    const usable = new Map(keys.some(isCustomKey) ? own().flatMap(([, list]) => list.map((one) => [one.key, one] as const)) : []);
    const tiles = keys.flatMap((key) => (isCustomKey(key) ? (usable.get(key) ?? []) : storedTile({ id: null, name: key })));
    if (tiles.length) return [[favoriteWords.title, tiles, "star"]];
    // The hint waits until the user has picked an emoji.
    return recentAtOpen.length && !keys.length && !isLandscape() ? [[touch() ? pickers.emoji.holdToFavorite : pickers.emoji.rightClickToFavorite, [], "star"]] : [];
  });
  const recentGroups = (): Group[] => (recentAtOpen.length ? [[pickers.emoji.recent, recentAtOpen.map(storedTile), "clock"]] : []);
  const search = (query: string) => {
    const name = query.replace(/[\s:]+/g, "_");
    const mine = own().flatMap(([, list]) => list.filter((one) => one.words.includes(name)));
    return [...mine, ...(all()?.findEmoji(query.replaceAll(":", ""), MOST_FOUND) ?? []).map(plain)];
  };
  return (
    <Picker
      find={pickers.emoji.find}
      nothing={all() ? pickers.emoji.none : pickers.emoji.loading}
      columns={isLandscape() ? LANDSCAPE_COLUMNS : 8}
      rowPx={isDocked ? 40 : 44}
      compact={isDocked}
      staysOpen={({ shiftKey }) => (shiftKey ? props.asked.several !== undefined : props.asked.several === "text" && touch())}
      first={isLandscape() ? shareRow([...favorites(), ...recentGroups()]) : [...favorites(), ...recentGroups()]}
      groups={groups()}
      tabs
      beside={
        <>
          <SkinTone />
          <Show when={isDocked && props.asked.erase}>
            {(erase) => <IconButton icon="backspace" data-repeats label={pickers.emoji.erase} tip="above" onClick={(event) => withoutKeyboard(erase(), event.currentTarget)} />}
          </Show>
        </>
      }
      search={search}
      onClose={props.onClose}
    />
  );
}
