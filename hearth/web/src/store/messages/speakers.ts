// The names that a message shows. A character never appears without the account that wrote the message.
import type { Character, Id, Message } from "../../core/api/types.ts";
import { isolate } from "../../core/messages/markup/bidi.ts";
import { messages as words } from "../../i18n/messages.ts";
import { authorName } from "../guilds/guilds.ts";
import { isBlocked } from "../users/relationships.ts";
import { isDeleted, users } from "../users/users.ts";

type Spoken = Pick<Message, "author" | "character">;

/** Return the character of a message. A block hides it, because its author could write in its name and avatar. So does erasure. */
export function characterOf(message: Spoken): Character | undefined {
  const { character, author } = message;
  return character && !isBlocked(author.id) && !isDeleted(users[author.id]) ? character : undefined;
}

/** Return the name of a message's character or author. An `AppMark` must follow it. */
export function speakerName(guildId: Id | undefined, message: Spoken): string {
  return characterOf(message)?.name ?? authorName(guildId, message.author);
}

/** Return the names of a message's character and author as one text, for places that have no `AppMark`. */
export function byline(guildId: Id | undefined, message: Spoken): string {
  const name = authorName(guildId, message.author);
  const character = characterOf(message);
  return character ? words.byline({ character: isolate(character.name), name: isolate(name) }) : name;
}
