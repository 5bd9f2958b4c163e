// Matches notification keywords the way the server does.
import { textOf } from "../bots/components.ts";
import { isBlock, type Node, parse } from "../messages/markup/markdown.ts";
import type { Message } from "../api/types.ts";
import { fold, hasSignedWords, SIGNED_LETTER, stems, UNSPACED } from "../text/words.ts";

/** Words. In scripts without spaces, each character is one, and so is a gap between Korean words. */
const WORDS = new RegExp(String.raw`${SIGNED_LETTER}|[${UNSPACED}]|(?:(?![${UNSPACED}])[\p{L}\p{M}\p{N}])+|¶`, "gu");

const KOREAN_GAP = /(?<=[가-힣])[^\p{L}\p{N}]+(?=[가-힣])/gu;

/** Return the text of a tree without URLs, mentions and custom emoji. */
function prose(nodes: Node[]): string {
  const one = (node: Node): string => {
    if (node.type === "list") return node.items.map(prose).join(" ");
    if (node.type === "cell") return `${prose(node.children)} `;
    return "children" in node ? prose(node.children) : "text" in node ? node.text.replace(/https?:\/\/\S+/g, " ") : " ";
  };
  return nodes.map((node) => (isBlock(node) ? ` ${one(node)} ` : one(node))).join("");
}

/** Return the words that readers see, without case and accents. */
function wordsOf(text: string): string[] {
  return (
    fold(prose(parse(text)))
      .replace(KOREAN_GAP, "¶")
      .match(WORDS) ?? []
  );
}

/** Return the labels, placeholders and descriptions in components. */
function labelsOf(value: unknown, key = ""): string[] {
  if (typeof value === "string") return ["label", "placeholder", "description"].includes(key) ? [value] : [];
  return Object.entries(value ?? {}).flatMap(([name, child]) => labelsOf(child, name));
}

/** Return the texts of a message in which keywords count. */
export function keywordTexts(message: Message): string[] {
  const shown = { ...message, ...message.message_snapshots?.[0]?.message };
  const embeds = shown.embeds.filter((embed) => (embed.type ?? "rich") === "rich");
  return [
    textOf(shown),
    ...labelsOf(shown.components),
    ...embeds.flatMap((embed) => [embed.title, embed.description, embed.author?.name, embed.footer?.text]),
    ...embeds.flatMap((embed) => embed.fields ?? []).flatMap((field) => [field.name, field.value]),
    shown.poll?.question.text,
    ...(shown.poll?.answers ?? []).map((answer) => answer.poll_media.text),
    ...shown.attachments.flatMap((file) => [file.title ?? file.filename, file.description]),
    ...(shown.sticker_items ?? []).map((sticker) => sticker.name),
  ].filter((text) => typeof text === "string");
}

/** Return whether a text has one of the keywords as a whole word. A keyword that is only a link is never found. */
export function hasKeyword(text: string, keywords: string[]): boolean {
  if (!keywords.length) return false;
  const words = wordsOf(text);
  // "ue" finds "ü", and each half of a Persian compound finds the whole.
  const respelled = text
    .normalize()
    .replace(/[äöü]/giu, "$&e")
    .replace(/[\u200b\u200c™]/gu, " ");
  const others = respelled === text ? [] : wordsOf(respelled).filter((word) => !words.includes(word));
  const spaced = ` ${[...words, "¶", ...others, ...words.flatMap(stems)].join(" ")} `;
  return keywords.some((keyword) => {
    const phrase = wordsOf(keyword).join(" ");
    return phrase && spaced.includes(` ${phrase} `) && hasSignedWords(fold(prose(parse(text))), fold(prose(parse(keyword))));
  });
}
