// Lists the user's characters, for the picker and the settings.
import type { Tag } from "../../../core/messages/prefixes.ts";
import { fold } from "../../../core/text/words.ts";
import { characters as text } from "../../../i18n/characters.ts";
import { characters } from "../../../store/messages/characters.ts";
import type { OwnCharacter } from "../../../core/api/types.ts";

const byName = new Intl.Collator(undefined, { numeric: true });

export const exampleOf = ({ prefix, suffix }: Tag): string => prefix + text.sample + suffix;

/** Return the characters whose name or prefix has the query, by name. */
export function findCharacters(query: string): OwnCharacter[] {
  const wanted = fold(query.trim());
  const wordsOf = ({ name, tags }: OwnCharacter) => [name, ...tags.flatMap(({ prefix, suffix }) => [prefix, suffix])];
  return characters()
    .filter((one) => wordsOf(one).some((word) => fold(word).includes(wanted)))
    .toSorted((a, b) => byName.compare(a.name, b.name));
}
