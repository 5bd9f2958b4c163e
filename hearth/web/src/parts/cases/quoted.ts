// Messages as moderators read them: plain text, which hides nothing behind spoilers or masked links.
import type { Id } from "../../core/types.ts";
import { plainText } from "../plainText.ts";

/** Return a text as it was written, but with names for its mentions. */
export const withNames = (text: string, guildId: Id): string => text.replace(/<[@#][!&]?\d+>/g, (mention) => plainText(mention, guildId));
