// The emoji picker: emoji of communities first, then all others by group.
import { createMemo, createResource, type JSX } from "solid-js";
import { loadEmoji } from "../actions/emojiNames.ts";
import { emojiUrl } from "../core/cdn.ts";
import type { Emoji } from "../core/types.ts";
import { pickers } from "../i18n/pickers.ts";
import { emojiGuilds } from "../store/channels.ts";
import { remembered } from "../store/kept.ts";
import { skinTone } from "../store/prefs.ts";
import type { Asked } from "./EmojiPickerHost.tsx";
import { type Group, Picker, type Tile } from "./Picker.tsx";
import { SkinTone } from "./SkinTone.tsx";

const [recent, setRecent] = remembered<Emoji[]>("recentEmoji", []);
const MOST_RECENT = 16;
const MOST_FOUND = 80;

export default function EmojiPicker(props: { asked: Asked; onClose: () => void }): JSX.Element {
  const [all] = createResource(loadEmoji);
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
  const plain = (one: { text: string; names: string[] }) =>
    tile({ id: null, name: all()?.withTone(one.text, skinTone()) ?? one.text }, one.names[0] ?? one.text);
  const own = createMemo(() =>
    emojiGuilds(props.asked.guildId).map((guild): Group => [
      guild.id === props.asked.guildId ? pickers.thisCommunity : guild.name,
      guild.emojis.filter((one) => one.available !== false).map(({ id, name, animated }) => tile({ id, name, animated }, name ?? "")),
    ]),
  );
  const groups = createMemo((): Group[] => [
    ...own(),
    ...(all()?.GROUPS ?? []).map(([name, list]): Group => [pickers.emoji.groups[name], list.map(plain)]),
  ]);
  const search = (query: string) => {
    const name = query.replace(/[\s:]+/g, "_");
    const mine = own().flatMap(([, list]) => list.filter((one) => one.words.includes(name)));
    return [...mine, ...(all()?.findEmoji(query.replaceAll(":", ""), MOST_FOUND) ?? []).map(plain)];
  };
  return (
    <Picker
      label={pickers.emoji.label}
      find={pickers.emoji.find}
      nothing={all.loading ? pickers.emoji.loading : pickers.emoji.none}
      at={props.asked.at}
      columns={8}
      first={[[pickers.emoji.recent, recent().map((emoji) => tile(emoji, emoji.id ? (emoji.name ?? "") : (all()?.nameOf(emoji.name ?? "") ?? "")))]]}
      groups={groups()}
      tabs
      beside={<SkinTone />}
      search={search}
      onClose={props.onClose}
    />
  );
}
