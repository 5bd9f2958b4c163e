// Shows the unread conversations one by one, each with its timeline and composer.
import { createEffect, createMemo, createSignal, type JSX, on, onCleanup, onMount, Show, Suspense } from "solid-js";
import { compare } from "../../../core/api/snowflake.ts";
import type { Channel, Id } from "../../../core/api/types.ts";
import { catchUp as text } from "../../../i18n/catchUp.ts";
import { common } from "../../../i18n/common.ts";
import { channelName, channels, hasMessageAccess } from "../../../store/guilds/channels.ts";
import { guilds } from "../../../store/guilds/guilds.ts";
import { draftOf } from "../../../store/messages/outbox.ts";
import { isAgeGated } from "../../../store/moderation/ageGate.ts";
import { setCatchingUp } from "../../../store/notifications/catchUp.ts";
import { hasNews, mentionsIn } from "../../../store/notifications/reads.ts";
import { channelsWithNews } from "../../../store/notifications/unreadList.ts";
import { Badge } from "../../../ui/Badge.tsx";
import { Button, IconButton } from "../../../ui/Button.tsx";
import { isPageCovered } from "../../../ui/cover.ts";
import { Icon } from "../../../ui/Icon.tsx";
import { touch } from "../../../ui/media.ts";
import { OPEN } from "../../../ui/open.ts";
import { navigate } from "../../../ui/router.ts";
import { onSwipe, slideOut } from "../../../ui/swipe.ts";
import { attempt } from "../../../ui/toast.tsx";
import { Composer } from "../../messages/composer/Composer.tsx";
import { setPlayerHost } from "../../messages/playback/playback.ts";
import { timelines } from "../../messages/timeline/controls.ts";
import { Timeline } from "../../messages/timeline/Timeline.tsx";
import { GatedQuote } from "../../moderation/GatedQuote.tsx";
import { CoverStrips } from "../../shell/CoverStrips.tsx";
import { channelPath } from "../../shell/keyboard/navigation.ts";
import { placeName } from "../inbox/unreadChannels.ts";
import styles from "./CatchUp.module.css";
import { type Command, commandFor } from "./keys.ts";
import { createPass } from "./pass.ts";
import { trackProgress, visibleRows } from "../../messages/timeline/progress.ts";

/** Rows come into view by scrolling, loading and resizing. */
const POLL_INTERVAL_MS = 150;

const close = () => setCatchingUp(false);

export default function CatchUp(): JSX.Element {
  let dialog!: HTMLDialogElement;
  let card!: HTMLDivElement;
  const pass = createPass();
  const channel = createMemo(() => {
    const found = channels[pass.current() ?? ""];
    return found && hasMessageAccess(found) ? found : undefined;
  });
  const timeline = () => card.querySelector("[data-timeline]");
  const progress = createMemo(on(channel, (shown) => shown && trackProgress(shown, { maySkip: true })));
  const [hasUnseen, setHasUnseen] = createSignal(false);

  /** Return the newest message that was seen. */
  function measure(): Id | undefined {
    const [shown, list] = [channel(), timeline()];
    const seen =
      list && !document.hidden && !isPageCovered()
        ? progress()?.(visibleRows(list).map((row) => row.dataset.key ?? ""))
        : undefined;
    setHasUnseen(Boolean(shown && seen && hasNews(shown) && compare(seen, shown.last_message_id ?? "0") < 0));
    return seen;
  }

  const commands: Record<Command, () => void> = {
    read: () => pass.advance(measure()),
    skip: () => pass.advance(),
    undo: () => void attempt(pass.undo),
    continue() {
      if (!measure() || hasUnseen()) timelines.get(pass.current() ?? "")?.scrollPage(1);
      else commands.read();
    },
    messages: () =>
      visibleRows(timeline() ?? card)
        .at(-1)
        ?.querySelector("article")
        ?.focus(),
  };
  /** A menu has keys of its own. A recording or a command's form, which replace the message box, would be lost. */
  const isBusy = () =>
    document.querySelectorAll(OPEN).length > 1 || card.querySelector("[hidden] [data-composer], [data-menu]") !== null;

  function onKeyDown(event: KeyboardEvent): void {
    const command = commandFor(event);
    if (!command || isBusy()) return;
    event.preventDefault();
    event.stopPropagation();
    if (!event.repeat) commands[command]();
  }

  onMount(() => {
    dialog.showModal();
    setPlayerHost(dialog);
    onSwipe(card, (direction) => {
      if (direction === "up" || direction === "down" || !pass.current() || isBusy()) return undefined;
      dialog.dataset.swipe = direction;
      return slideOut(card, direction, direction === "left" ? commands.read : commands.skip);
    });
  });
  const timer = setInterval(measure, POLL_INTERVAL_MS);
  // The focus falls out of the dialog when a message's toolbar disappears.
  addEventListener("keydown", onKeyDown, true);
  onCleanup(() => {
    clearInterval(timer);
    removeEventListener("keydown", onKeyDown, true);
    setPlayerHost();
    dialog.close();
  });
  createEffect(on(pass.current, () => card.focus({ preventScroll: true })));
  const readLabel = () => (hasUnseen() ? text.readToHere : text.read);

  return (
    <dialog
      ref={dialog}
      class={styles.dialog}
      aria-label={text.title}
      data-catch-up
      onCancel={(event) => event.target === dialog && close()}
    >
      <div class={styles.bar}>
        <h2>{text.title}</h2>
        <span class="soft grow">{pass.current() && text.remaining({ count: pass.remaining() })}</span>
        <Button
          kind="quiet"
          icon="restore"
          disabled={!pass.lastStep()}
          aria-keyshortcuts="Control+Z"
          data-repeats
          onClick={commands.undo}
        >
          {text.undo}
        </Button>
        <IconButton icon="close" label={common.close} onClick={close} />
      </div>
      <CoverStrips class={styles.strips} />
      <div class={styles.stack} data-read={readLabel()} data-skip={text.skip}>
        <div
          ref={card}
          class={styles.card}
          tabindex="-1"
          role="group"
          aria-labelledby="catch-up-name"
          data-guild={channel()?.guild_id ?? "@me"}
        >
          <Show when={channel()} keyed fallback={<Empty isLost={Boolean(pass.current())} />}>
            {(shown) => <Conversation channel={shown} />}
          </Show>
        </div>
      </div>
      <Show when={pass.current()}>
        <div class={styles.actions}>
          <Button aria-keyshortcuts="ArrowLeft" data-repeats onClick={commands.skip}>
            <kbd aria-hidden="true">←</kbd> {text.skip}
          </Button>
          <Button kind="primary" aria-keyshortcuts="ArrowRight" onClick={commands.read}>
            {readLabel()} <kbd aria-hidden="true">→</kbd>
          </Button>
        </div>
      </Show>
      <p class={`soft small ${styles.status}`} role="status">
        <Show when={pass.lastStep()} keyed fallback={touch() ? text.swipeHint : text.keyHint}>
          {({ id, name, result }) => (
            <>
              {text.result[result]({ name })} {draftOf(id).trim() && text.draftSaved}
            </>
          )}
        </Show>
      </p>
    </dialog>
  );
}

function Conversation(props: { channel: Channel }): JSX.Element {
  return (
    <>
      <div class={styles.head}>
        <h3 id="catch-up-name" class="grow">
          <span class="cut">{placeName(props.channel)}</span>
          <span class="cut soft small">{guilds[props.channel.guild_id ?? ""]?.name}</span>
        </h3>
        <Badge count={mentionsIn(props.channel)} />
        <IconButton icon="fullScreen" label={text.open} onClick={() => navigate(channelPath(props.channel))} />
      </div>
      <div class={isAgeGated(props.channel.id) ? styles.empty : styles.body}>
        <GatedQuote guildId={isAgeGated(props.channel.id) ? props.channel.guild_id : undefined}>
          <Suspense>
            <Timeline channel={props.channel} name={channelName(props.channel)} />
            <Composer channel={props.channel} name={channelName(props.channel)} />
          </Suspense>
        </GatedQuote>
      </div>
    </>
  );
}

/** The end of the pass, or the place of a conversation that is gone. */
function Empty(props: { isLost: boolean }): JSX.Element {
  const count = createMemo(() => channelsWithNews().length);
  return (
    <div class={styles.empty}>
      <Show when={!props.isLost} fallback={<p id="catch-up-name">{text.lost}</p>}>
        <Icon name="check" size={40} class={styles.check} />
        <h3 id="catch-up-name">{count() ? text.finished : text.caughtUp}</h3>
        <Show when={count()}>
          <p class="soft">{text.stillUnread({ count: count() })}</p>
        </Show>
        <Button kind="primary" onClick={close}>
          {text.done}
        </Button>
      </Show>
    </div>
  );
}
