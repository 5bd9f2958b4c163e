// The answers to a modal: their first values, their limits, and the form in which they are submitted.
import type { FileUpload, Group, Input, ModalPart, Select } from "./components.ts";
import { acceptedTypes, acceptsFile } from "./fileTypes.ts";
import type { Modal } from "./interactions.ts";
import { hexColor } from "../users/profile.ts";

/** Maximum characters of a text input. */
export const MOST_TEXT = 4000;

/** A text or a color as it was typed, the values of options, files, or the state of a checkbox. */
export type Answer = string | string[] | File[] | boolean;

/** The limit that an answer misses. */
export type Fault = { kind: "required" | "color" } | { kind: "fileType"; types: string } | { kind: "short" | "long" | "few" | "many"; count: number };

/** Return the input of a part. A text has none. */
export function inputOf(part: ModalPart): Input | undefined {
  return part.type === 18 ? part.component : part.type === 1 ? part.components[0] : undefined;
}

/** Return the name of a part's input. */
export const labelOf = (part: ModalPart): string => (part.type === 18 ? part.label : part.type === 1 ? (part.components[0].label ?? "") : "");

export const isRequired = (input: Input): boolean => input.type !== 23 && input.required !== false;

/** Return the length of a text as the server counts it. */
export const lengthOf = (text: string): number => [...text].length;

/** Return the RGB integer of a text such as "#5865f2" or "f80", or null if it is no color. */
export function parseColor(text: string): number | null {
  const digits = /^#?([\da-f]{6}|[\da-f]{3})$/i.exec(text.trim())?.[1];
  if (!digits) return null;
  return Number.parseInt(digits.length === 3 ? digits.replaceAll(/./g, "$&$&") : digits, 16);
}

/** Return the minimum and the maximum number of values. */
export function rangeOf(input: Select | Group | FileUpload): [least: number, most: number] {
  return [input.min_values ?? 1, input.max_values ?? (input.type === 22 ? input.options.length : 1)];
}

/** Return the values that the bot has selected. */
export function defaultsOf(input: Select | Group): string[] {
  if (input.options) return input.options.filter((one) => one.default).map((one) => one.value);
  return (input as Select).default_values?.map((one) => one.id) ?? [];
}

/** Return the answer that the bot has filled in. */
export function firstAnswer(part: ModalPart): Answer {
  const input = inputOf(part);
  if (!input || input.type === 4) return input?.value ?? "";
  if (input.type === 23) return input.default ?? false;
  if (input.type === 28) return hexColor(input.default) ?? "";
  return input.type === 19 ? [] : defaultsOf(input);
}

export function faultOf(input: Input, answer: Answer): Fault | undefined {
  if (input.type === 23 || typeof answer === "boolean") return undefined;
  const text = typeof answer === "string";
  if (!(text ? answer.trim() : answer.length) && isRequired(input)) return { kind: "required" };
  if (input.type === 28) return text && answer.trim() && parseColor(answer) === null ? { kind: "color" } : undefined;
  if (input.type === 19 && !(answer as File[]).every((file) => acceptsFile(input, file))) return { kind: "fileType", types: acceptedTypes(input) };
  const count = text ? lengthOf(answer) : answer.length;
  const [least, most] = input.type === 4 ? [input.min_length ?? 0, input.max_length ?? MOST_TEXT] : rangeOf(input);
  if (count && count < least) return { kind: text ? "short" : "few", count: least };
  return count > most ? { kind: text ? "long" : "many", count: most } : undefined;
}

/** Return the `components` of a submission, and the files whose indexes they have as values. */
export function submission(parts: ModalPart[], answers: Answer[]): { components: object[]; files: File[] } {
  const files: File[] = [];
  const filled = ({ type, custom_id }: Input, answer: Answer) => {
    if (type === 28) return { type, custom_id, value: parseColor(answer as string) };
    if (!Array.isArray(answer)) return { type, custom_id, value: answer };
    if (type === 21) return { type, custom_id, value: answer[0] ?? null };
    return { type, custom_id, values: answer.map((one) => (typeof one === "string" ? one : String(files.push(one) - 1))) };
  };
  const components = parts.map((part, at) => {
    const input = inputOf(part);
    const one = input && filled(input, answers[at] as Answer);
    return part.type === 1 ? { type: 1, components: [one] } : { type: part.type, component: one };
  });
  return { components, files };
}

/** Return a text that is equal for modals that look the same. Libraries choose new random IDs each time. */
export function shapeOf({ application, channel_id, title, components }: Modal<ModalPart>): string {
  return JSON.stringify([application.id, channel_id, title, components], (key, value) => (key === "custom_id" ? undefined : value));
}
