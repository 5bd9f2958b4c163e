// The user's characters, and who speaks in each channel. Both are stored, so a page that starts offline knows them.
import { createComputed, createRoot, createSignal, on } from "solid-js";
import type { Character, Id, OwnCharacter } from "../../core/api/types.ts";
import { matchPrefix } from "../../core/messages/prefixes.ts";
import type { Reducers } from "../events.ts";
import { keep, read, readAll, watchOtherTabs } from "../shell/kept.ts";
import { myId } from "../users/session.ts";
import { draftOf } from "./outbox.ts";
import { isEncrypted } from "../../store/e2ee/keys.ts";

const listName = () => `characters.${myId()}`;
const choicePrefix = () => `speaker.${myId()}.`;

/** Null if the user has no characters, and empty if this device has never loaded them. */
const [list, setList] = createSignal<OwnCharacter[] | null>(null);
export const characters = (): OwnCharacter[] => list() ?? [];
export const hasCharacters = (): boolean => list() !== null;

/** Whether this session has confirmed the list. Until then, it's the stored one. */
const [isListCurrent, setListCurrent] = createSignal(false);
export { isListCurrent };

let changes = 0;
/** Return the number of events about characters. */
export const characterChanges = (): number => changes;

/** The picker's choice in each channel. */
const [choices, setChoices] = createSignal<Record<Id, Character | null>>({});

function storeList(next: OwnCharacter[] | null): void {
  setList(next);
  keep(listName(), next);
}

export function noteLoaded(loaded: OwnCharacter[]): void {
  storeList(loaded.length ? loaded : null);
  setListCurrent(true);
}

function noteOutdated(): void {
  setListCurrent(false);
  storeList(characters());
}

const showChoice = (channelId: Id, choice: Character | null) => setChoices((all) => ({ ...all, [channelId]: choice }));

/** Return a character without its prefixes, which no message needs. */
export const brief = ({ id, name, avatar }: Character): Character => ({ id, name, avatar });

/** Choose who speaks in a channel: a character, or the user (null). */
export function chooseSpeaker(channelId: Id, choice: Character | null): void {
  showChoice(channelId, choice && brief(choice));
  keep(choicePrefix() + channelId, choices()[channelId]);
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
 * A character stays the speaker after its deletion, and without the permission. The server then refuses the message,
 * which is better than posting it under the user's own name.
 */
export function speechIn(channelId: Id): Speech {
  if (isEncrypted(channelId)) return { text: draftOf(channelId), byPrefix: false };
  const choice = choices()[channelId];
  const { character, text } = matchPrefix(draftOf(channelId), characters());
  const speaker = character ?? (choice && (characters().find(({ id }) => id === choice.id) ?? choice));
  return { character: speaker ? brief(speaker) : undefined, text, byPrefix: Boolean(character) };
}

/** Let the speaker of an unsent message speak again, now that its text is back in the draft. */
export function restoreSpeaker(channelId: Id, character: Character | undefined): void {
  if (speechIn(channelId).character?.id !== character?.id) chooseSpeaker(channelId, character ?? null);
}

export const reducers: Reducers = {
  READY: (d: { has_characters?: true }) => (d.has_characters ? noteOutdated() : noteLoaded([])),
  USER_CHARACTERS_UPDATE(d: { id: Id | null; character: OwnCharacter | null }) {
    changes += 1;
    // An import has changed many.
    if (!d.id) noteOutdated();
    else storeList([...characters().filter(({ id }) => id !== d.id), ...(d.character ? [d.character] : [])]);
  },
};

watchOtherTabs(choicePrefix, showChoice);

createRoot(() => {
  createComputed(
    on(listName, () => {
      setList(read<OwnCharacter[] | null>(listName(), null));
      setChoices(readAll<Character>(choicePrefix()));
    }),
  );
});
