// Keeps the user's characters current. Loaded after the first channel is on screen.
import { createSignal } from "solid-js";
import type { Id, OwnCharacter } from "../../core/api/types.ts";
import { addStore } from "../index.ts";
import { characters, noteCharacters } from "./characters.ts";

/** Whether the list has been loaded in this session. Until then, it's the stored one. */
const [isListCurrent, setListCurrent] = createSignal(false);
export { isListCurrent };

let changes = 0;
/** Return the number of events about characters. */
export const characterChanges = (): number => changes;

export function noteLoaded(list: OwnCharacter[]): void {
  noteCharacters(list);
  setListCurrent(true);
}

addStore({
  reducers: {
    READY: () => setListCurrent(false),
    USER_CHARACTERS_UPDATE(d: { id: Id | null; character: OwnCharacter | null }) {
      changes += 1;
      // An import has changed many.
      if (!d.id) setListCurrent(false);
      else noteCharacters([...characters().filter(({ id }) => id !== d.id), ...(d.character ? [d.character] : [])]);
    },
  },
});
