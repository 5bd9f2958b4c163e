// The cards that wait for an answer on every screen: incoming calls, guests' knocks, and what a stage asks.
import { createSignal, For, type JSX, onCleanup, Show, Suspense } from "solid-js";
import { Portal } from "solid-js/web";
import { decline } from "../../actions/voice/voice.ts";
import type { Id } from "../../core/api/types.ts";
import { ringing as text } from "../../i18n/ringing.ts";
import { channelName, channels } from "../../store/guilds/channels.ts";
import { knocks, ringing, voicesIn } from "../../store/voice/voice.ts";
import { Button } from "../../ui/Button.tsx";
import { lazy } from "../../ui/loading/lazy.ts";
import { attempt } from "../../ui/toast.tsx";
import { Face } from "../users/Face.tsx";
import { answerCall } from "./showCall.ts";
import { hasStagePrompt, joinedStage } from "./stagePrompts.ts";
import styles from "./Ringing.module.css";

const KnockCard = lazy(() => import("./KnockCard.tsx"));
const StageCard = lazy(() => import("./StageCard.tsx"));

export function Ringing(): JSX.Element {
  // Everything outside a modal dialog or a full-screen element is inert, so the cards move into it.
  const topmost = () => [...document.querySelectorAll(":modal")].at(-1) ?? document.body;
  const [host, setHost] = createSignal(topmost());
  const update = () => setHost(topmost());
  const observer = new MutationObserver(update);
  observer.observe(document.body, { subtree: true, childList: true, attributeFilter: ["open"] });
  document.addEventListener("fullscreenchange", update);
  onCleanup(() => {
    observer.disconnect();
    document.removeEventListener("fullscreenchange", update);
  });
  const show = (cards: HTMLElement) => queueMicrotask(() => cards.isConnected && cards.showPopover());
  return (
    <Show when={host()} keyed>
      {(mount) => (
        <Portal mount={mount} ref={(wrapper) => (wrapper.style.display = "contents")}>
          <div ref={show} popover="manual" data-ringing class={styles.calls}>
            <For each={ringing()}>{(id) => <Card id={id} />}</For>
            <Suspense>
              <Show when={knocks().length}>
                <KnockCard />
              </Show>
              <Show when={hasStagePrompt() && joinedStage()}>{(stage) => <StageCard stage={stage()} />}</Show>
            </Suspense>
          </div>
        </Portal>
      )}
    </Show>
  );
}

function Card(props: { id: Id }): JSX.Element {
  const channel = () => channels[props.id];
  const caller = () => {
    const one = channel();
    return (one && (voicesIn(one)[0]?.user_id ?? one.recipient_ids?.[0])) ?? "0";
  };
  const name = () => {
    const one = channel();
    return one ? channelName(one) : text.somebody;
  };
  const answer = () => {
    const one = channel();
    if (one) answerCall(one);
  };
  return (
    <section class={styles.call} data-region role="alertdialog" aria-label={text.label({ name: name() })}>
      <span class={styles.face}>
        <Face id={caller()} size={64} />
      </span>
      <p role="alert">
        <b class="cut">{name()}</b>
        {text.text}
      </p>
      <div class={styles.buttons}>
        <Button icon="hangUp" kind="bad" onClick={() => void attempt(() => decline(props.id))}>
          {text.decline}
        </Button>
        <Button icon="phone" class={styles.take} data-entrance onClick={answer}>
          {text.answer}
        </Button>
      </div>
    </section>
  );
}
