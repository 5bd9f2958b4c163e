// Keyboard shortcuts: their commands, the keys that people can choose, and conflicts between them.

/** Commands of every screen, with their keys. A key is written as "ctrl shift m". Ctrl also stands for ⌘. */
const EVERYWHERE = {
  go: "ctrl k",
  search: "ctrl f",
  previous: "alt arrowup",
  next: "alt arrowdown",
  previousUnread: "alt shift arrowup",
  nextUnread: "alt shift arrowdown",
  previousMention: "ctrl alt shift arrowup",
  nextMention: "ctrl alt shift arrowdown",
  previousCommunity: "ctrl alt arrowup",
  nextCommunity: "ctrl alt arrowdown",
  toggleDms: "ctrl alt arrowright",
  pins: "ctrl p",
  inbox: "ctrl i",
  members: "ctrl u",
  read: "escape",
  readAll: "shift escape",
  mute: "ctrl shift m",
  deafen: "ctrl shift d",
  answer: "ctrl enter",
  call: "ctrl '",
  showCall: "ctrl alt shift v",
  soundboard: "ctrl shift b",
  settings: "ctrl ,",
  region: "f6",
  regionBack: "shift f6",
  list: "ctrl /",
};

/** Commands of the message that has the focus. */
export const MESSAGE = { edit: "e", reply: "r", forward: "f", thread: "t", pin: "p", unread: "u", save: "s", select: "x", react: "+", remove: "delete" };

export const DEFAULTS = { ...EVERYWHERE, ...MESSAGE };
export type Command = keyof typeof DEFAULTS;
export type GlobalCommand = keyof typeof EVERYWHERE;
export const GROUPS = { everywhere: Object.keys(EVERYWHERE) as Command[], message: Object.keys(MESSAGE) as Command[] };

/** Shortcuts that are always the same. */
export const FIXED = {
  scroll: "pageup pagedown",
  firstUnread: "shift pageup",
  decline: "escape",
  move: "ctrl shift arrowup arrowdown",
  messages: "arrowup arrowdown",
  removeSoon: "shift delete",
  last: "arrowup",
  bold: "ctrl b",
  italic: "ctrl i",
  underline: "ctrl u",
  strike: "ctrl shift x",
  code: "ctrl shift c",
  link: "ctrl k",
  upload: "ctrl shift u",
  stickers: "ctrl s",
  emoji: "ctrl e",
  gifs: "ctrl g",
};

/** The keys that a person chose, by command. An empty text stands for none. */
export type Chosen = Partial<Record<Command, string>>;

/** Return the keys of a command. It loses its default keys if the user chose them for another one. */
export const keysOf = (command: Command, chosen: Chosen): string =>
  chosen[command] ?? (Object.values(chosen).includes(DEFAULTS[command]) ? "" : DEFAULTS[command]);

type Pressed = Pick<KeyboardEvent, "key" | "code" | "ctrlKey" | "metaKey" | "altKey" | "shiftKey"> & Partial<Pick<KeyboardEvent, "getModifierState">>;

const PUNCTUATION: Record<string, string> = { Slash: "/", Comma: ",", Quote: "'" };

/** Return the name of a key: "m", "arrowup", "space". Keyboards of other scripts use the place of the letter. */
function nameOf(event: Pressed): string {
  if (event.key === " ") return "space";
  const letter = /^Key([A-Z])$/.exec(event.code)?.[1];
  if (letter && /[^\x00-\x7f]/.test(event.key)) return letter.toLowerCase();
  return (/[^\p{sc=Latin}\p{sc=Common}]/u.test(event.key) && PUNCTUATION[event.code]) || event.key.toLowerCase();
}

/** Return the pressed keys as a shortcut, or an empty text while only Ctrl, Alt or Shift is pressed. */
export function pressed(event: Pressed): string {
  const key = nameOf(event);
  if (/^(control|shift|alt|altgraph|meta|dead|unidentified|process|capslock)$/.test(key)) return "";
  // Windows reports AltGr, which types characters, as Ctrl and Alt.
  if (key.length === 1 && event.ctrlKey && event.getModifierState?.("AltGraph")) return "";
  // Signs such as "+" need Shift on some keyboards only.
  const sign = key.length === 1 && key.toLowerCase() === key.toUpperCase();
  return [(event.ctrlKey || event.metaKey) && "ctrl", event.altKey && "alt", event.shiftKey && !sign && "shift", key].filter(Boolean).join(" ");
}

/** Return the command of a group that the pressed keys start. */
export function commandOf(event: Pressed, group: keyof typeof GROUPS, chosen: Chosen): Command | undefined {
  const keys = pressed(event);
  const find = (wanted: string) => (wanted ? GROUPS[group].find((one) => keysOf(one, chosen) === wanted) : undefined);
  // Some layouts put ASCII punctuation on these keys: "." for "/" in Russian, and "]" for Shift D in Arabic.
  if (keys === "ctrl ." && event.code === "Slash") return find(keys) ?? find("ctrl /");
  if (/^ctrl \W$/.test(keys) && event.shiftKey && /^Key/.test(event.code)) return find(keys) ?? find(`ctrl shift ${event.code.slice(3).toLowerCase()}`);
  return find(keys);
}
