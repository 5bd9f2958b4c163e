// Turns the fields of a command into the options that its bot gets.
import { plainNumber } from "../text/numbers.ts";
import { type Entry, labelOf, type Option, OptionType } from "./commands.ts";
import { acceptedTypes, acceptsFile } from "./fileTypes.ts";
import type { GivenOption } from "./interactions.ts";

export type Value = string | number | boolean;

/** The content of a field. `picked` is the value of the offer whose name is `text`. */
export interface Filled {
  text: string;
  picked?: Value;
  file?: File;
}

/** The fields of a command, by the name of their option. */
export type Fields = ReadonlyMap<string, Filled>;

export type Problem =
  | { kind: "required" | "choose" | "integer" | "number" }
  | { kind: "fileType"; types: string }
  | { kind: "short" | "long" | "small" | "large"; limit: number };

/** Maximum characters of a text option without a limit of its own. */
const LONGEST = 6000;

const NAMES_THING: number[] = [OptionType.USER, OptionType.CHANNEL, OptionType.ROLE, OptionType.MENTIONABLE];

/** Return whether the value of an option must come from a list. */
export const isClosed = (option: Option): boolean => Boolean(option.choices) || option.type === OptionType.BOOLEAN || NAMES_THING.includes(option.type);

/** Return the value of a field, its problem, or undefined for an optional field that is empty. */
export function read(option: Option, filled: Filled | undefined): Value | File | Problem | undefined {
  const text = filled?.text.trim() ?? "";
  if (option.type === OptionType.ATTACHMENT ? !filled?.file : !text) return option.required ? { kind: "required" } : undefined;
  if (option.type === OptionType.ATTACHMENT) return filled?.file && !acceptsFile(option, filled.file) ? { kind: "fileType", types: acceptedTypes(option) } : filled?.file;
  if (filled?.picked !== undefined) return filled.picked;
  // An ID names somebody who is not offered, such as a banned person.
  const id = NAMES_THING.includes(option.type) && /^(?:<[@#][!&]?)?(\d{15,19})>?$/.exec(text)?.[1];
  if (isClosed(option)) return id || { kind: "choose" };
  if (option.type !== OptionType.STRING) return number(option, plainNumber(text));
  const [length, least, most] = [[...text].length, option.min_length ?? 0, option.max_length ?? LONGEST];
  return length < least ? { kind: "short", limit: least } : length > most ? { kind: "long", limit: most } : text;
}

function number(option: Option, text: string): number | Problem {
  const whole = option.type === OptionType.INTEGER;
  // A comma is a decimal sign, unless it could separate thousands.
  const plain = /,\d{3}$/.test(text) ? text : text.replace(",", ".");
  if (!(whole ? /^[+-]?\d+$/ : /^[+-]?(?:\d+(?:\.\d*)?|\.\d+)$/).test(plain)) return { kind: whole ? "integer" : "number" };
  const [value, least, most] = [Number(plain), option.min_value ?? Number.MIN_SAFE_INTEGER, option.max_value ?? Number.MAX_SAFE_INTEGER];
  return value < least ? { kind: "small", limit: least } : value > most ? { kind: "large", limit: most } : value;
}

export const isProblem = (result: ReturnType<typeof read>): result is Problem => typeof result === "object" && "kind" in result;

export interface Collected {
  /** The valid values, inside their subcommands. */
  options: GivenOption[];
  files: File[];
  problems: Map<string, Problem>;
  /** Return the option that a path in the server's refusal means. */
  optionAt(path: string): string | undefined;
}

/** Return the values of all fields. The option `focused` is given as typed, for autocomplete. */
export function collect(entry: Entry, fields: Fields, focused?: string): Collected {
  const given: GivenOption[] = [];
  const files: File[] = [];
  const problems = new Map<string, Problem>();
  for (const option of entry.options) {
    const { type, name } = option;
    const result = read(option, fields.get(name));
    if (name === focused) given.push({ type, name, value: fields.get(name)?.text ?? "", focused: true });
    else if (isProblem(result)) problems.set(name, result);
    else if (result !== undefined) given.push({ type, name, value: typeof result === "object" ? files.push(result) - 1 : result });
  }
  const options = entry.path.reduceRight<GivenOption[]>((inner, { type, name }) => [{ type, name, options: inner }], given);
  const optionAt = (path: string) => given[Number(path.split(".")[2 + 2 * entry.path.length])]?.name;
  return { options, files, problems, optionAt };
}

/** Return the fields for the text after a command's name. "sides:6" names its option, and other text goes to the first one. */
export function fieldsIn(entry: Entry, text: string): Fields {
  return split(entry.options.filter(isWritten), entry.options.find(isWritten), text);
}

/**
 * Return the fields for text that was typed into the field of `option`, if it names options as in "sides:6".
 * Fields that are filled already keep their content, and a text of several lines is left alone.
 */
export function spread(entry: Entry, fields: Fields, option: Option, text: string): Fields | undefined {
  if (text.includes("\n")) return undefined;
  const opensWithName = entry.options.some((one) => [one.name, labelOf(one)].some((name) => text.startsWith(`${name}:`)));
  const free = entry.options.filter((one) => isWritten(one) && (one === option ? opensWithName : !fields.get(one.name)?.text));
  const found = split(free, option, text);
  if (!text || found.get(option.name)?.text === text) return undefined;
  return new Map([[option.name, { text: "" }], ...found]);
}

const isWritten = (option: Option) => option.type !== OptionType.ATTACHMENT;

function split(written: Option[], first: Option | undefined, text: string): Fields {
  const fields = new Map<string, Filled>();
  let current = first;
  for (const word of text.split(/(?<=\s)/)) {
    const key = word.slice(0, Math.max(0, word.indexOf(":")));
    const named = written.find((one) => one.name === key || labelOf(one) === key);
    const before = current && fields.get(current.name);
    if (before && named && named !== current) before.text = before.text.trimEnd();
    current = named ?? current;
    if (current) fields.set(current.name, { text: (fields.get(current.name)?.text ?? "") + (named ? word.slice(key.length + 1) : word) });
  }
  return fields;
}
