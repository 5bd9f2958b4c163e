// The user's characters, and who speaks in each channel. Both are stored, so a page that starts offline knows them.
import { createComputed, createRoot, createSignal, on } from "solid-js";
import type { Character, Id, OwnCharacter } from "../../core/api/types.ts";
import { matchPrefix } from "../../core/messages/prefixes.ts";
import { channels, may } from "../guilds/channels.ts";
import { keep, read, readAll, watchOtherTabs } from "../shell/kept.ts";
import { myId } from "../users/session.ts";
import { draftOf } from "./outbox.ts";

const listName = () => `characters.${myId()}`;
const choicePrefix = () => `speaker.${myId()}.`;

const [characters, setCharacters] = createSignal<OwnCharacter[]>([]);
export { characters };

/** The picker's choice, in the channels where a character has been used. False stands for the user. */
const [choices, setChoices] = createSignal<Record<Id, Character | false | null>>({});

export function noteCharacters(list: OwnCharacter[]): void {
  setCharacters(list);
  keep(listName(), list.length ? list : null);
}

const showChoice = (channelId: Id, choice: Character | false | null) => setChoices((all) => ({ ...all, [channelId]: choice }));

/** Return a character without its prefixes, which no message needs. */
const brief = ({ id, name, avatar }: Character): Character => ({ id, name, avatar });

/** Choose who speaks in a channel: a character, the user (false), or the user with no more prefixes expected (null). */
export function chooseSpeaker(channelId: Id, choice: Character | false | null): void {
  showChoice(channelId, choice && brief(choice));
  keep(choicePrefix() + channelId, choices()[channelId]);
}

/** Remember that prefixes are in use in a channel. */
export function noteCharacterUse(channelId: Id): void {
  if (!choices()[channelId]) chooseSpeaker(channelId, false);
}

export interface Speech {
  character?: Character;
  /** The text without the character's prefix. */
  text: string;
  byPrefix: boolean;
}

/**
 * Return who would post a channel's draft.
 *
 * A character stays the speaker after its deletion or the loss of the permission. The server then refuses the message,
 * which is better than posting it under the user's own name.
 */
export function speechIn(channelId: Id): Speech {
  const choice = choices()[channelId];
  const hasPrefixes =
    characters().length > 0 && (Boolean(choice) || choice === false || may(channels[channelId], "USE_CHARACTERS"));
  const { character, text } = matchPrefix(draftOf(channelId), hasPrefixes ? characters() : []);
  const speaker = character ?? (choice && (characters().find(({ id }) => id === choice.id) ?? choice));
  return { character: speaker ? brief(speaker) : undefined, text, byPrefix: Boolean(character) };
}

/** Let the speaker of an unsent message speak again, now that its text is back in the draft. */
export function restoreSpeaker(channelId: Id, character: Character | undefined): void {
  if (speechIn(channelId).character?.id !== character?.id) chooseSpeaker(channelId, character ?? false);
}

watchOtherTabs(choicePrefix, showChoice);

createRoot(() => {
  createComputed(
    on(listName, () => {
      setCharacters(read(listName(), []));
      setChoices(readAll<Character | false>(choicePrefix()));
    }),
  );
});
