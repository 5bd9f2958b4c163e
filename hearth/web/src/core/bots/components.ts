// Components of messages and modals: buttons, selects, layout and inputs. The key `type` tells them apart.
import type { Id, Message } from "../api/types.ts";
import { escapeMarkdown } from "../messages/markup/escape.ts";

export interface ComponentEmoji {
  id?: Id;
  name: string;
  animated?: boolean;
}

export interface Button {
  type: 2;
  /** 1 primary, 2 secondary, 3 success, 4 danger, 5 link, 6 purchase. */
  style: number;
  custom_id?: string;
  label?: string;
  emoji?: ComponentEmoji;
  url?: string;
  disabled?: boolean;
}

export interface MenuAction {
  type: 26;
  /** 1 default, 2 danger, 3 link. */
  style: number;
  label: string;
  description?: string;
  emoji?: ComponentEmoji;
  custom_id?: string;
  url?: string;
  disabled?: boolean;
}

export type OverflowMenu = { type: 25; groups: { label?: string; components: MenuAction[] }[] };

export interface Option {
  label: string;
  value: string;
  description?: string;
  emoji?: ComponentEmoji;
  default?: boolean;
}

/** A component that takes a number of values. */
interface Choosing {
  custom_id: string;
  min_values?: number;
  max_values?: number;
  required?: boolean;
}

/** A select of the bot's options (3), of users (5), roles (6), both (7), or channels (8). */
export interface Select extends Choosing {
  type: 3 | 5 | 6 | 7 | 8;
  placeholder?: string;
  disabled?: boolean;
  options?: Option[];
  default_values?: { id: Id }[];
  channel_types?: number[];
}

export interface Media {
  url: string;
  proxy_url: string;
  /** These are known for files of the message only. */
  attachment_id?: Id;
  width?: number | null;
  height?: number | null;
  content_type?: string | null;
}

export interface MediaItem {
  media: Media;
  description: string | null;
  spoiler: boolean;
}

export type Text = { type: 10; content: string };
/** `size` is 1 for large, 3 for medium and 4 for small. 0 and 2 are large and medium, but a size smaller on phones. */
export type Thumbnail = MediaItem & { type: 11; size?: number };
export type Row = { type: 1; components: (Button | OverflowMenu | Select)[] };
export type Section = { type: 9; components: Text[]; accessory: Button | OverflowMenu | Thumbnail };
export type Gallery = { type: 12; items: MediaItem[] };
export type FileDisplay = { type: 13; file: Media; name: string; size: number; spoiler: boolean };
export type Separator = { type: 14; spacing: number; divider: boolean };
export type Container = { type: 17; components: Component[]; accent_color: number | null; spoiler: boolean };
export type CollapsibleItem = { label: string; description?: string; expanded?: boolean; components: Component[] };
export type Collapsible = { type: 24; items: CollapsibleItem[] };
export type Component = Row | Button | OverflowMenu | Select | Section | Text | Thumbnail | Gallery | FileDisplay | Separator | Container | Collapsible;

export interface TextInput {
  type: 4;
  custom_id: string;
  /** 1 for one line, 2 for paragraphs. */
  style: number;
  label?: string;
  value?: string;
  placeholder?: string;
  required?: boolean;
  min_length?: number;
  max_length?: number;
}

export type FileUpload = Choosing & { type: 19; file_types?: string[] };
/** A radio group (21) or a checkbox group (22). */
export type Group = Choosing & { type: 21 | 22; options: Option[] };
export type Checkbox = { type: 23; custom_id: string; default?: boolean };
export type ColorPicker = { type: 28; custom_id: string; required?: boolean; default?: number };
export type Input = TextInput | Select | FileUpload | Group | Checkbox | ColorPicker;
export type ModalPart = Text | { type: 1; components: [TextInput] } | { type: 18; label: string; description?: string; component: Input };

/** Return the components inside a component. Nothing else knows how they nest. */
function childrenOf(one: Component): Component[] {
  if (one.type === 9) return [...one.components, one.accessory];
  if (one.type === 24) return one.items.flatMap((item) => item.components);
  return one.type === 1 || one.type === 17 ? one.components : [];
}

/** Return all components, parents first. */
export const flatten = (components: Component[]): Component[] => components.flatMap((one) => [one, ...flatten(childrenOf(one))]);

/** Containers are never nested, so only the outermost component can cover others. */
const isCover = (top: Component) => top.type === 17 && top.spoiler;

/** Return the thumbnails and the items of galleries. One in a spoiler container is a spoiler. */
export function mediaItemsOf(components: Component[]): MediaItem[] {
  return components.flatMap((top) => {
    const items = flatten([top]).flatMap((one) => (one.type === 11 ? [one] : one.type === 12 ? one.items : []));
    return isCover(top) ? items.map((item) => ({ ...item, spoiler: true })) : items;
  });
}

/** Return the content of a message, or the texts of the components that stand in its place. */
export function textOf(message: Message): string {
  const hide = (text: string) => `||${text.replaceAll("||", "")}||`;
  return message.content || (message.components ?? []).flatMap((top) => (isCover(top) ? texts(top).map(hide) : texts(top))).join("\n\n");
}

function texts(one: Component): string[] {
  if (one.type === 10) return [one.content];
  if (one.type === 24) return one.items.flatMap((item) => [...heading(item.label), ...item.components.flatMap(texts)]);
  return childrenOf(one).flatMap(texts);
}

function heading(label: string): string[] {
  const line = label.replaceAll(/\s+/g, " ").trim();
  return line ? [`**${escapeMarkdown(line)}**`] : [];
}
