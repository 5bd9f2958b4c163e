// Decides on the device whether a message is a search result, for conversations that the server can't read.
import type { Message } from "../api/types.ts";
import { fold } from "../text/words.ts";
import { linksIn } from "./links.ts";
import { fileName } from "./media/files.ts";
import { type Filter, matcher } from "./search.ts";

const MEDIA_TYPES: Record<string, string> = { image: "image/", video: "video/", sound: "audio/" };

const bareHost = (url: string) => url.replace(/^(https?:\/\/)?(www\.)?/, "").replace(/[:/].*/, "");

function has({ content, attachments, sticker_items: stickers }: Message, thing: string): boolean {
  if (thing === "link") return linksIn(content).length > 0;
  if (thing === "file") return attachments.length > 0;
  if (thing === "sticker") return Boolean(stickers?.length);
  const type = MEDIA_TYPES[thing];
  return type !== undefined && attachments.some((file) => file.content_type?.startsWith(type));
}

function passes(message: Message, { kind, value }: Filter): boolean {
  const names = () => message.attachments.map((file) => fold(fileName(file)));
  switch (kind) {
    case "from":
      return message.author.id === value;
    case "mentions":
      return message.content.replaceAll("<@!", "<@").includes(`<@${value}>`);
    case "replyto":
      return message.referenced_message?.author.id === value;
    case "has":
      return has(message, value);
    case "pinned":
      return message.pinned === (value === "yes");
    case "authortype":
      return value === "user";
    case "site":
      return linksIn(message.content).some(({ url }) => bareHost(url) === bareHost(value));
    case "filename":
      return names().includes(fold(value));
    case "filetype":
      return names().some((name) => name.endsWith(value.replace(/^\*?\.?/, ".")));
    default:
      // The dates decide which pages are loaded.
      return true;
  }
}

/** Return a test for a search's messages. As on the server, one filter of each kind must hold. */
export function messageMatcher(text: string, filters: Filter[]): (message: Message) => boolean {
  const hasWords = matcher(text);
  const groups = [...Map.groupBy(filters, ({ kind }) => kind).values()];
  return (message) => {
    // The text of a message that didn't open is a placeholder.
    if (message.sealed && message.sealed.status !== "open") return false;
    if (!groups.every((group) => group.some((filter) => passes(message, filter)))) return false;
    return hasWords([message.content, ...message.attachments.map(fileName)].join("\n"));
  };
}
