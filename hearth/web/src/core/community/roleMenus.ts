// Drafts of role menus, and the guess at the menu that another bot's message used to be.
import type { Emoji, Id, Message, Role } from "../api/types.ts";
import { type Component, type ComponentEmoji, flatten, textOf } from "../bots/components.ts";

export interface OptionDraft {
  /** Empty until the user chooses a role. */
  role_id: Id;
  emoji: Emoji | null;
  label: string;
}

export interface MenuDraft {
  style: "buttons" | "reactions";
  single_select: boolean;
  options: OptionDraft[];
}

export const MAX_OPTIONS = { buttons: 25, reactions: 20 };

const DEFAULT_EMOJIS = [
  "🔴",
  "🟠",
  "🟡",
  "🟢",
  "🔵",
  "🟣",
  "🟤",
  "⚪",
  "🟥",
  "🟧",
  "🟨",
  "🟩",
  "🟦",
  "🟪",
  "🟫",
  "⬜",
  "🔶",
  "🔷",
  "⭐",
  "🌙",
];

/** Return the options with an emoji of its own for each, which reactions need. */
export function withEmojis(options: OptionDraft[]): OptionDraft[] {
  const free = DEFAULT_EMOJIS.filter((name) => !options.some((option) => option.emoji?.name === name));
  const keys = options.map(({ emoji }) => emoji?.id ?? emoji?.name);
  return options.map((option, index) => {
    const name = option.emoji && keys.indexOf(keys[index]) === index ? undefined : free.shift();
    return name ? { ...option, emoji: { id: null, name } } : option;
  });
}

type NamedRole = Pick<Role, "id" | "name">;

/** A button or a select's option. Bots often keep the role's ID in `value`. */
interface Control {
  value: string;
  label: string;
  emoji?: ComponentEmoji;
}

function controlsOf(components: Component[]): Control[] {
  return flatten(components).flatMap((one): Control[] => {
    if (one.type === 3) return one.options ?? [];
    return one.type === 2 && one.custom_id ? [{ value: one.custom_id, label: one.label ?? "", emoji: one.emoji }] : [];
  });
}

/** The same emoji can be written with or without a variation selector. */
const simplify = (text: string) => text.replaceAll("\ufe0f", "").toLowerCase();

function linesOf(message: Message): string[] {
  const embedded = message.embeds.flatMap((embed) => [
    embed.title,
    embed.description,
    ...(embed.fields ?? []).map((field) => (field.value.includes("\n") ? field.value : `${field.name} ${field.value}`)),
  ]);
  return simplify([textOf(message), ...embedded].join("\n")).split("\n");
}

const wordsOf = (text: string) => ` ${(simplify(text).match(/[\p{L}\p{M}\p{N}+#]+/gu) ?? []).join(" ")} `;

/** Return the role that a text mentions first, or else the one with the longest name in it. */
function findRole(text: string, roles: NamedRole[]): Id | undefined {
  const mentioned = /<@&(\d+)>/.exec(text)?.[1];
  if (mentioned) return roles.find((role) => role.id === mentioned)?.id;
  const words = wordsOf(text.replaceAll(/<a?:\w+:\d+>/g, " "));
  const named = roles.filter((role) => wordsOf(role.name).trim() && words.includes(wordsOf(role.name)));
  return named.toSorted((a, b) => b.name.length - a.name.length)[0]?.id;
}

function findEmoji(line: string): Emoji | null {
  const custom = /<(a?):(\w+):(\d+)>/.exec(line);
  if (custom) return { id: custom[3] ?? null, name: custom[2] ?? null, animated: Boolean(custom[1]) };
  const graphemes = [...new Intl.Segmenter().segment(line)].map((one) => one.segment);
  const name = graphemes.find((one) => /\p{Extended_Pictographic}|\p{Regional_Indicator}|\u20e3/u.test(one));
  return name ? { id: null, name } : null;
}

const needleOf = (emoji: Emoji) => (emoji.id ? `:${emoji.id}>` : simplify(emoji.name ?? ""));

/** Return the role that stands beside an emoji. If a line has several of `all`, each is followed by its role. */
function findRoleBeside(emoji: Emoji, all: Emoji[], lines: string[], roles: NamedRole[]): Id | undefined {
  const needle = needleOf(emoji);
  const others = all.map(needleOf).filter((other) => other !== needle);
  for (const line of lines.filter((one) => one.includes(needle))) {
    let text = line;
    if (others.some((other) => line.includes(other))) {
      text = line.slice(line.indexOf(needle) + needle.length);
      for (const other of others) text = text.split(other)[0] ?? "";
    }
    const roleId = findRole(text, roles);
    if (roleId) return roleId;
  }
  return undefined;
}

/** Guess a menu from a message's buttons or reactions, and from the `roles` that its text names. */
export function guessMenu(message: Message, roles: NamedRole[]): MenuDraft {
  const lines = linesOf(message);
  const controls = controlsOf(message.components ?? []);
  const style = !controls.length && message.reactions?.length ? "reactions" : "buttons";
  const found = controls.length
    ? controls.map(({ value, label, emoji }) => ({ value, label, emoji: emoji ? { ...emoji, id: emoji.id ?? null } : null }))
    : (message.reactions ?? []).map(({ emoji }) => ({ value: "", label: "", emoji: { ...emoji } }));
  const emojis = found.flatMap(({ emoji }) => emoji ?? []);
  const options: OptionDraft[] = [];
  const isNew = (id: Id) => !options.some((option) => option.role_id === id);
  for (const { value, label, emoji } of found) {
    let roleId = roles.find((role) => value.includes(role.id))?.id ?? findRole(label, roles);
    if (emoji) roleId ??= findRoleBeside(emoji, emojis, lines, roles);
    options.push({ role_id: roleId && isNew(roleId) ? roleId : "", emoji, label });
  }
  for (const line of lines) {
    const mentioned = [...line.matchAll(/<@&(\d+)>/g)].map(([, id = ""]) => id);
    const emoji = mentioned.length === 1 ? findEmoji(line) : null;
    for (const id of mentioned) {
      if (isNew(id) && roles.some((role) => role.id === id)) options.push({ role_id: id, emoji, label: "" });
    }
  }
  return { style, single_select: false, options: options.slice(0, MAX_OPTIONS[style]) };
}
