// The bubble above a reaction: the first names, and the number of other people. A click on it lists all.
import { type JSX, onCleanup, onMount } from "solid-js";
import { createResource } from "../../../ui/loading/resource.ts";
import { listReactors } from "../../../actions/messages/lists.ts";
import type { Message, Reaction } from "../../../core/api/types.ts";
import { language } from "../../../i18n/index.ts";
import { reactions as words } from "../../../i18n/reactions.ts";
import { nameIn } from "../../../store/guilds/guilds.ts";
import { myId } from "../../../store/users/session.ts";
import type { Box } from "../../../ui/beside.ts";
import { putBeside } from "../../../ui/placement.ts";
import { openDialog } from "../../shell/dialogs.ts";
import styles from "./Reactors.module.css";

/** Maximum names in the bubble, with "You". */
const MOST_NAMES = 3;

export default function ReactorsTip(props: { message: Message; reaction: Reaction; guildId?: string; at: Box; onEnter: () => void; onClose: () => void }): JSX.Element {
  let bubble!: HTMLDivElement;
  const [found] = createResource(
    () => props.reaction.count,
    () => listReactors(props.message, props.reaction.emoji, { limit: MOST_NAMES + 1 }).catch(() => []),
  );
  const place = () => putBeside(bubble, props.at, "above");
  const names = () => {
    const others = (found.latest ?? []).filter((user) => user.id !== myId()).map((user) => nameIn(props.guildId, user.id));
    const shown = [...(props.reaction.me ? [words.you] : []), ...others].slice(0, MOST_NAMES);
    const left = props.reaction.count - shown.length;
    return new Intl.ListFormat(language).format(left > 0 ? [...shown, words.others({ count: left })] : shown);
  };
  const text = () => {
    queueMicrotask(() => bubble.isConnected && place());
    const { id, name } = props.reaction.emoji;
    return found.latest ? words.by({ names: names(), emoji: id ? `:${name}:` : (name ?? "") }) : words.loading;
  };
  onMount(() => {
    bubble.showPopover();
    place();
    const moved = () => props.onClose();
    document.addEventListener("scroll", moved, { capture: true, passive: true, once: true });
    onCleanup(() => document.removeEventListener("scroll", moved, true));
  });
  return (
    <div ref={bubble} popover="manual" class={styles.tip} role="status" onPointerEnter={props.onEnter} onPointerLeave={props.onClose}>
      <button
        type="button"
        tabindex="-1"
        onClick={() => {
          props.onClose();
          openDialog({ kind: "reactors", message: props.message, emoji: props.reaction.emoji });
        }}
      >
        {text()}
      </button>
    </div>
  );
}
