// Shorthand in a new message: built-in commands, @silent, +:emoji:, s/old/new and emoticons.
import { overlaps, scan } from "./syntax.ts";

const TEXT_COMMANDS = {
  shrug: (text: string) => `${text} ¯\\\\\\_(ツ)\\_/¯`,
  tableflip: (text: string) => `${text} (╯°□°)╯︵ ┻━┻`,
  unflip: (text: string) => `${text} ┬─┬ノ( º \\_ ºノ)`,
  me: (text: string) => text && `_${text}_`,
  spoiler: (text: string) => text && `||${text}||`,
};

type TextCommand = keyof typeof TEXT_COMMANDS;
const MODERATOR_COMMANDS = ["ban", "kick", "timeout", "purge"] as const;
export type ModeratorCommand = (typeof MODERATOR_COMMANDS)[number];
export type BuiltinCommand = TextCommand | "nick" | "thread" | "reply" | "roll" | ModeratorCommand;
export const BUILTIN_COMMANDS = [
  ...Object.keys(TEXT_COMMANDS),
  "nick",
  "thread",
  "reply",
  "roll",
  ...MODERATOR_COMMANDS,
] as BuiltinCommand[];

export interface MessageIntent {
  content: string;
  silent: boolean;
}

export type ActionIntent =
  | { kind: "react"; emoji: string }
  | { kind: "replace"; search: string; replacement: string }
  | { kind: "nick" | "thread"; name: string }
  | { kind: "moderate"; command: ModeratorCommand; text: string };

/** Even creating this pattern is too slow for the startup. */
const reactionPattern = () => /^\+(:[\w+\-]{1,64}:|<a?:\w{1,32}:\d{1,20}>|\p{RGI_Emoji})$/v;
const SUBSTITUTION = /^s\/((?:\\.|[^\\/\n])+)\/((?:\\.|[^\\/\n])*)\/?$/;

const EMOTICONS = new Map(
  Object.entries({
    "🙂": ":) :-) =)",
    "😄": ":D :-D =D",
    "😦": ":( :-( =(",
    "😉": ";) ;-)",
    "😛": ":P :-P :p :-p",
    "😮": ":O :-O :o :-o",
    "😐": ":| :-|",
    "😕": ":-/",
    "😢": ":'( :'-( :’(",
    "😂": ":') :'-) :’)",
    "😠": ">:( >:-(",
    "😇": "O:) O:-)",
    "😎": "8-)",
    "😗": ":* :-*",
    "❤️": "<3",
    "💔": "</3",
  }).flatMap(([emoji, emoticons]) => emoticons.split(" ").map((emoticon) => [emoticon, emoji] as const)),
);

/** Replace emoticons that stand alone, except in code. */
export function convertEmoticons(text: string): string {
  const regions = scan(text);
  return text.replace(/\S+/g, (word, from: number) => {
    const emoji = EMOTICONS.get(word);
    return emoji && !regions.some((region) => overlaps(region, { from, to: from + word.length })) ? emoji : word;
  });
}

/** Return the built-in command that a text starts with. "/Ban" and "/ban@bob" count, or they would be posted. */
export function builtinIn(text: string): BuiltinCommand | undefined {
  const name = /^\/([^\s<@]+)/.exec(text)?.[1]?.toLowerCase();
  return BUILTIN_COMMANDS.find((command) => command === name);
}

const argumentOf = (text: string) => text.replace(/^.\w+/, "").trim();

/** Return the dice and label after /roll, or undefined for other text. "/r d20" and "/roll2d6" count too. */
export function rollIn(text: string): string | undefined {
  return /^\/(?:roll(?!\S)|r(?:oll)?(?=\s*\d*d[\d%]))(.*)/is.exec(text)?.[1]?.trim();
}

/** Return the fields with which a request sends a text. */
export function contentFields(text: string): { content: string; roll?: true } {
  const dice = rollIn(text);
  return dice === undefined ? { content: text } : { content: dice || text, roll: true };
}

/** Return the message that a text stands for. */
export function parseMessage(source: string, emoticons: boolean): MessageIntent {
  let content = (emoticons ? convertEmoticons(source) : source).trim();
  const silent = /^@silent(?:\s|$)/.test(content);
  if (silent) content = argumentOf(content);
  const command = builtinIn(content);
  if (command && command in TEXT_COMMANDS) content = TEXT_COMMANDS[command as TextCommand](argumentOf(content)).trim();
  return { content, silent };
}

/** Return the content of a scheduled message. It keeps @silent, which the server reads when the message is due. */
export function scheduledContent(source: string, emoticons: boolean): string {
  const { content, silent } = parseMessage(source, emoticons);
  return silent ? `@silent ${content}` : content;
}

/** Return the action that a text asks for, or undefined if the text is a message. */
export function parseAction(source: string): ActionIntent | undefined {
  const text = source.trim();
  const command = builtinIn(text);
  if (command === "nick" || command === "thread") return { kind: command, name: argumentOf(text) };
  const moderation = MODERATOR_COMMANDS.find((name) => name === command);
  if (moderation) return { kind: "moderate", command: moderation, text: argumentOf(text) };
  const emoji = text.startsWith("+") && reactionPattern().exec(text)?.[1];
  if (emoji) return { kind: "react", emoji };
  const [, search, replacement = ""] = SUBSTITUTION.exec(text)?.map((part) => part.replaceAll("\\/", "/")) ?? [];
  return search ? { kind: "replace", search, replacement } : undefined;
}
