// The place of the emoji picker in the page. The picker itself loads when it is first opened.
import { createSignal, type JSX, Show, Suspense } from "solid-js";
import { lazy } from "../../../ui/loading/lazy.ts";
import type { Emoji, Id } from "../../../core/api/types.ts";
import { type Box, boxOf } from "../../../ui/beside.ts";
import { narrow, touch } from "../../../ui/media.ts";
import { TopLayer } from "../../users/TopLayer.tsx";

const EmojiPicker = lazy(() => import("./EmojiPicker.tsx"));

export interface Asked {
  at: Box;
  guildId?: Id;
  choose: (emoji: Emoji) => void;
  /** The target, if it takes several emoji. Shift keeps the picker open for both, and a touch screen does for text. */
  several?: "text" | "reactions";
  /** Deletes the character before a text's caret. */
  erase?: () => void;
}

/** Return whether the picker of a text takes the keyboard's place. */
export const docksPicker = (): boolean => narrow() && touch();

/** The button whose picker has the keyboard's place. */
export const [dockOpener, setDockOpener] = createSignal<Element>();

const [asked, setAsked] = createSignal<Asked | null>(null);

/** Open the picker beside an element; `choose` gets the chosen emoji. */
export function openPicker(beside: Element, guildId: Id | undefined, choose: (emoji: Emoji) => void, several?: Asked["several"], erase?: () => void): void {
  setAsked({ at: boxOf(beside), guildId, choose, several, erase });
}

export function EmojiPickerHost(): JSX.Element {
  return (
    <Show when={asked()} keyed>
      {(now) => (
        <TopLayer>
          <Suspense>
            <EmojiPicker asked={now} onClose={() => setAsked(null)} />
          </Suspense>
        </TopLayer>
      )}
    </Show>
  );
}
