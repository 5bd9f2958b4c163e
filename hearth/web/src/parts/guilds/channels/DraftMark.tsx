// The pencil beside a channel or thread that has a draft.
import { type JSX, Show } from "solid-js";
import type { Id } from "../../../core/api/types.ts";
import { hasDraft } from "../../../store/messages/drafts.ts";
import { isOnScreen } from "../../../store/shell/place.ts";
import { Icon } from "../../../ui/Icon.tsx";
import { narrow } from "../../../ui/media.ts";
import styles from "./ChannelTree.module.css";

/** A draft that is on screen beside the list needs no mark. */
export const showsDraft = (id: Id): boolean => hasDraft(id) && (narrow() || !isOnScreen(id));

export function DraftMark(props: { channelId: Id }): JSX.Element {
  return (
    <Show when={showsDraft(props.channelId)}>
      <Icon name="pencil" size={14} class={styles.draft} />
    </Show>
  );
}
