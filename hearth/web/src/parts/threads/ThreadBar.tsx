// The line below the header of a thread: its state or tags, the next step, and its menu.
import { createSignal, type JSX, Match, Show, Suspense, Switch } from "solid-js";
import { createLoadedName } from "../../actions/users/loadedName.ts";
import { isArchived } from "../../core/threads/threads.ts";
import type { Channel } from "../../core/api/types.ts";
import { threads as text } from "../../i18n/threads.ts";
import { publicChannel } from "../../store/guilds/channels.ts";
import { Button, IconButton } from "../../ui/Button.tsx";
import { lazy } from "../../ui/loading/lazy.ts";
import { slim } from "../../ui/media.ts";
import { below, Menu, type Spot } from "../../ui/Menu.tsx";
import { AppliedTags, Solved } from "./forum/Tags.tsx";
import { isLocked, isPost, isSecret, mayReopen, wordsFor } from "./rights.ts";
import { change, join, threadMenu } from "./threadMenu.ts";
import styles from "./threads.module.css";

const HeldBack = lazy(() => import("../community/archive/HeldBack.tsx"));

export default function ThreadBar(props: { thread: Channel }): JSX.Element {
  const [spot, setSpot] = createSignal<Spot | null>(null);
  const words = () => wordsFor(props.thread);
  const ownerName = createLoadedName(() => props.thread.guild_id, () => props.thread.owner_id);
  const note = () => {
    const { thread } = props;
    if (isLocked(thread)) return words().locked;
    if (isArchived(thread)) return words().archived;
    if (thread.contact) return text.contactHint;
    if (!thread.member && !isPost(thread)) return text.thread.notJoined;
    if (isSecret(thread)) return text.privateHint;
    // A phone has room for either a post's tags or its author.
    if (slim() && thread.applied_tags?.length) return undefined;
    const name = ownerName();
    return name && text.startedBy({ name });
  };
  return (
    <div class={styles.bar}>
      <div class={styles.facts}>
        <Solved post={props.thread} />
        <AppliedTags post={props.thread} />
        <p class="soft small" role="status">
          {note()}
        </p>
        <Show when={isPost(props.thread) && publicChannel(props.thread)}>
          <Suspense>
            <HeldBack post={props.thread} />
          </Suspense>
        </Show>
      </div>
      <Switch>
        <Match when={isArchived(props.thread)}>
          <Show when={mayReopen(props.thread)}>
            <Button onClick={() => change(props.thread, { archived: false })}>{words().reopen}</Button>
          </Show>
        </Match>
        <Match when={!props.thread.member && isPost(props.thread) && slim()}>
          <IconButton icon="bell" label={words().join} onClick={() => join(props.thread)} />
        </Match>
        <Match when={!props.thread.member}>
          <Button onClick={() => join(props.thread)}>{words().join}</Button>
        </Match>
      </Switch>
      <IconButton icon="dots" label={words().menu} aria-haspopup="menu" aria-expanded={spot() !== null} onClick={(event) => setSpot(below(event.currentTarget, true))} />
      <Show when={spot()}>{(at) => <Menu label={words().menu} at={at()} items={threadMenu(props.thread, at())} onClose={() => setSpot(null)} />}</Show>
    </div>
  );
}
