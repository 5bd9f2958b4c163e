// The questions about a conversation's readers, with the taps that answer them.
import { createEffect, createMemo, For, type JSX, on, onCleanup, Show } from "solid-js";
import { unwrap } from "solid-js/store";
import { acceptReaders, recheck } from "../../actions/e2ee/conversations.ts";
import { ChannelType, type Id } from "../../core/api/types.ts";
import type { Question } from "../../core/e2ee/types.ts";
import { dialogs } from "../../i18n/dialogs.ts";
import { e2eeDialogs } from "../../i18n/e2eeDialogs.ts";
import { hasCurrentKey, hasQuestions } from "../../store/e2ee/conversations.ts";
import { keyState, reviews } from "../../store/e2ee/keys.ts";
import { channels } from "../../store/guilds/channels.ts";
import { nameIn } from "../../store/guilds/guilds.ts";
import { me, myId, session } from "../../store/users/session.ts";
import { Button } from "../../ui/Button.tsx";
import { attempt } from "../../ui/toast.tsx";
import { confirm } from "../shell/dialogs.ts";
import { askToLeaveGroup, askToRemoveFromGroup } from "../shell/questions.ts";
import styles from "./Readers.module.css";
import { SafetyCodes } from "./SafetyCodes.tsx";
import { UnlockPanel } from "./Unlock.tsx";

const text = e2eeDialogs.questions;

/** No event says that somebody else has published a card. */
const POLL_INTERVAL_MS = 30_000;

function sentence({ kind, user }: Question): JSX.Element {
  return kind === "own" || kind === "unlisted" ? text[kind] : text[kind]({ name: <bdi>{nameIn(undefined, user)}</bdi> });
}

interface Props {
  channelId: Id;
  questions: Question[];
  /** Whether the new keys' safety codes are already on screen. */
  showsCodes?: boolean;
  onAccepted?: () => void;
}

export function Questions(props: Props): JSX.Element {
  const { channelId, onAccepted } = props;
  const changed = () => props.questions.filter((question) => question.kind === "changed");
  const strangers = () => props.questions.filter((question) => question.kind === "added");
  const group = () =>
    strangers().length && channels[channelId]?.type === ChannelType.GROUP_DM ? channels[channelId] : undefined;
  // A tap answers the questions that were on screen, whatever a later review puts in their place.
  const snapshot = (questions: Question[]) => structuredClone(questions.map((question) => unwrap(question)));
  const accept = async (seen: Question[]) => {
    await acceptReaders(channelId, seen);
    onAccepted?.();
  };
  const compare = () => {
    const seen = snapshot(changed());
    confirm({
      ...e2eeDialogs.compare,
      details: () => <SafetyCodes people={seen.filter((question) => "card" in question)} />,
      action: text.continue,
      harmless: true,
      run: () => accept(seen),
    });
  };
  return (
    <Show when={props.questions.length}>
      <div class={styles.questions}>
        <div role="alert">
          <For each={props.questions}>{(question) => <p>{sentence(question)}</p>}</For>
        </div>
        <Show when={changed().length && !props.showsCodes}>
          <Button onClick={compare}>{text.compare}</Button>
        </Show>
        <Show when={group()}>
          {(found) => (
            <Show
              when={found().owner_id === myId()}
              fallback={<Button onClick={() => askToLeaveGroup(found())}>{dialogs.confirm.group.action}</Button>}
            >
              <For each={strangers()}>
                {(one) => (
                  <Button onClick={() => askToRemoveFromGroup(found(), one.user)}>
                    {text.remove({ name: nameIn(undefined, one.user) })}
                  </Button>
                )}
              </For>
            </Show>
          )}
        </Show>
        <Show when={changed().length || strangers().length}>
          <Button onClick={() => void attempt(() => accept(snapshot(props.questions)))}>{text.continue}</Button>
        </Show>
      </div>
    </Show>
  );
}

/** Above the composer of an encrypted conversation: keeps its review current, and shows whatever stops sending. */
export default function SendingChecks(props: { channelId: Id; canSend: boolean }): JSX.Element {
  const { channelId } = props;
  // A failure needs no notice here, because sending reviews again and reports it.
  const review = () => void recheck(channelId).catch(() => {});
  const facts = createMemo(() => {
    const channel = channels[channelId];
    if (session.connection !== "ready" || !keyState().dmKey) return "";
    return [
      channel?.roster,
      channel?.recipient_ids,
      me().dm_card,
      keyState().dmKey,
      JSON.stringify(keyState().contacts.cards),
    ].join();
  });
  createEffect(on(facts, (now) => now && review()));
  const timer = setInterval(() => facts() && hasQuestions(channelId) && review(), POLL_INTERVAL_MS);
  onCleanup(() => clearInterval(timer));
  const questions = () => (props.canSend && reviews[channelId]?.questions) || [];
  return (
    <Show when={hasCurrentKey()} fallback={<UnlockPanel />}>
      <Questions channelId={channelId} questions={questions()} />
    </Show>
  );
}
