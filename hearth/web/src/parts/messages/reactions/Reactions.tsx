// The row of reactions under a message.
import { createSignal, For, type JSX, onCleanup, Show, Suspense } from "solid-js";
import { lazy } from "../../../ui/loading/lazy.ts";
import * as actions from "../../../actions/messages/messages.ts";
import { emojiUrl } from "../../../core/api/cdn.ts";
import type { Emoji, Message, Reaction } from "../../../core/api/types.ts";
import { roleOfReaction } from "../../../core/community/roleMenuLegend.ts";
import { messages as words } from "../../../i18n/messages.ts";
import { memberOf } from "../../../store/guilds/guilds.ts";
import { myId } from "../../../store/users/session.ts";
import { type Box, boxOf } from "../../../ui/beside.ts";
import { IconButton } from "../../../ui/Button.tsx";
import { attempt } from "../../../ui/toast.tsx";
import styles from "../Message.module.css";
import { createImageFailure } from "../../../ui/loading/images.ts";

const ReactorsTip = lazy(() => import("./ReactorsTip.tsx"));

/** Names appear after this time, and stay while the pointer moves to them. */
const SHOW_AFTER_MS = 350;
const HIDE_AFTER_MS = 150;

export function EmojiImage(props: { emoji: Emoji }): JSX.Element {
  const [lost, setLost] = createImageFailure<Emoji["id"]>();
  return (
    <Show when={props.emoji.id} fallback={<span class={styles.glyph}>{props.emoji.name}</span>}>
      {lost() === props.emoji.id ? `:${props.emoji.name}:` : <img class={styles.glyph} src={emojiUrl(props.emoji)} alt="" loading="lazy" onError={() => setLost(props.emoji.id)} />}
    </Show>
  );
}

interface Place {
  message: Message;
  guildId?: string;
  addable: boolean;
  onAdd: (beside: Element) => void;
}

export function Reactions(props: Place): JSX.Element {
  return (
    <Show when={props.message.reactions?.length}>
      <List {...props} />
    </Show>
  );
}

function List(props: Place): JSX.Element {
  const [named, setNamed] = createSignal<{ reaction: Reaction; at: Box } | null>(null);
  let timer: ReturnType<typeof setTimeout> | undefined;
  const soon = (work: () => void, ms: number) => {
    clearTimeout(timer);
    timer = setTimeout(work, ms);
  };
  onCleanup(() => clearTimeout(timer));
  const name = (reaction: Reaction, button: Element) => soon(() => button.isConnected && setNamed({ reaction, at: boxOf(button) }), SHOW_AFTER_MS);
  const hide = () => soon(() => setNamed(null), HIDE_AFTER_MS);
  // A removed reaction takes its names with it.
  const shown = () => (named() && props.message.reactions?.includes(named()?.reaction as Reaction) ? named() : null);
  /** In a role menu, the sign is whether the user has the role, however they got it. */
  const isOn = (reaction: Reaction) => {
    const roleId = roleOfReaction(props.message, reaction.emoji);
    return roleId ? (memberOf(props.guildId, myId())?.roles.includes(roleId) ?? false) : reaction.me;
  };
  return (
    <div class={styles.reactions}>
      <For each={props.message.reactions}>
        {(reaction) => (
          <button
            type="button"
            class={styles.reaction}
            aria-pressed={isOn(reaction)}
            aria-label={words.reaction({ emoji: reaction.emoji.name ?? "", count: reaction.count })}
            onPointerEnter={(event) => event.pointerType !== "touch" && name(reaction, event.currentTarget)}
            onPointerLeave={hide}
            onFocusIn={(event) => event.currentTarget.matches(":focus-visible") && name(reaction, event.currentTarget)}
            onFocusOut={hide}
            onClick={() => void attempt(() => actions.react(props.message, reaction.emoji, !isOn(reaction)))}
          >
            <EmojiImage emoji={reaction.emoji} />
            <span>{reaction.count}</span>
          </button>
        )}
      </For>
      <Show when={props.addable}>
        <IconButton class={styles.add} icon="react" size={18} label={words.react} onClick={(event) => props.onAdd(event.currentTarget)} />
      </Show>
      <Show when={shown()} keyed>
        {(one) => (
          <Suspense>
            <ReactorsTip message={props.message} reaction={one.reaction} guildId={props.guildId} at={one.at} onEnter={() => clearTimeout(timer)} onClose={() => setNamed(null)} />
          </Suspense>
        )}
      </Show>
    </div>
  );
}
