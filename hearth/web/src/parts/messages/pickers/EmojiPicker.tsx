// The emoji picker: emoji of communities first, then all others by group.
import { createMemo, type JSX } from "solid-js";
import { emojiTable as all, loadEmoji } from "../../../actions/messages/emojiNames.ts";
import { emojiUrl } from "../../../core/api/cdn.ts";
import type { Emoji } from "../../../core/api/types.ts";
import { pickers } from "../../../i18n/pickers.ts";
import { allowedEmojis, emojiGuilds } from "../../../store/guilds/channels.ts";
import { remembered } from "../../../store/shell/kept.ts";
import { skinTone } from "../../../store/shell/prefs.ts";
import { touch } from "../../../ui/media.ts";
import type { Asked } from "./EmojiPickerHost.tsx";
import { type Group, Picker, type Tile } from "./Picker.tsx";
import { PickerPanel } from "./PickerPanel.tsx";
import { SkinTone } from "./SkinTone.tsx";
import { createResource } from "../../../ui/loading/resource.ts";

const [recent, setRecent] = remembered<Emoji[]>("recentEmoji", []);
const MOST_RECENT = 16;
const MOST_FOUND = 80;
const ICONS = { smileys: "smile", people: "user", nature: "leaf", food: "cup", activities: "ball", places: "car", objects: "bulb", symbols: "heart", flags: "flag" } as const;

interface Named {
  text: string;
  names: string[];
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
}

export default function EmojiPicker(props: { asked: Asked; onClose: () => void }): JSX.Element {
  return (
    <PickerPanel label={pickers.emoji.label} at={props.asked.at} onClose={props.onClose}>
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
  const choose = (emoji: Emoji) => {
    const same = (one: Emoji) => one.id === emoji.id && one.name === emoji.name;
    setRecent([emoji, ...recent().filter((one) => !same(one))].slice(0, MOST_RECENT));
    props.asked.choose(emoji);
  };
  const tile = (emoji: Emoji, name: string): Tile => ({
    label: `:${name}:`,
    words: name.toLowerCase(),
    picture: emoji.id ? emojiUrl(emoji) : undefined,
    glyph: emoji.name ?? "",
    choose: () => choose(emoji),
  });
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
  const search = (query: string) => {
    const name = query.replace(/[\s:]+/g, "_");
    const mine = own().flatMap(([, list]) => list.filter((one) => one.words.includes(name)));
    return [...mine, ...(all()?.findEmoji(query.replaceAll(":", ""), MOST_FOUND) ?? []).map(plain)];
  };
  return (
    <Picker
      find={pickers.emoji.find}
      nothing={all() ? pickers.emoji.none : pickers.emoji.loading}
      columns={8}
      rowPx={44}
      staysOpen={({ shiftKey }) => (shiftKey ? props.asked.several !== undefined : props.asked.several === "text" && touch())}
      first={[[pickers.emoji.recent, recentAtOpen.map((emoji) => tile(emoji, emoji.id ? (emoji.name ?? "") : (all()?.nameOf(emoji.name ?? "") ?? ""))), "clock"]]}
      groups={groups()}
      tabs
      beside={<SkinTone />}
      search={search}
      onClose={props.onClose}
    />
  );
}
