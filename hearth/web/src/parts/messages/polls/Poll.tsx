// A poll in its message: the answers to vote for, their counts, and the time of its end.
import { createMemo, createSignal, createUniqueId, Index, type JSX, Show } from "solid-js";
import { vote } from "../../../actions/messages/polls.ts";
import { myAnswers, type Poll as PollObject } from "../../../core/messages/polls.ts";
import { answerMs } from "../../../core/messages/pollTimes.ts";
import { isGuestPage } from "../../../core/shell/storage.ts";
import { full, stampWithin, timeZone } from "../../../core/time/time.ts";
import type { Message } from "../../../core/api/types.ts";
import { polls as text } from "../../../i18n/polls.ts";
import { isFuture, today } from "../../../store/time/clock.ts";
import { Icon } from "../../../ui/Icon.tsx";
import { attempt } from "../../../ui/toast.tsx";
import { openDialog } from "../../shell/dialogs.ts";
import { EmojiText } from "../markup/Markdown.tsx";
import { EmojiImage } from "../reactions/Reactions.tsx";
import { answerText } from "./answerText.ts";
import { CreateEvent } from "./CreateEvent.tsx";
import styles from "./polls.module.css";

export default function Poll(props: { message: Message }): JSX.Element {
  const id = createUniqueId();
  const poll = () => props.message.poll as PollObject;
  const [peeking, setPeeking] = createSignal(false);
  const endsMs = () => Date.parse(poll().expiry);
  const ended = () => Boolean(poll().results?.is_finalized) || !isFuture(endsMs());
  const counts = () => poll().results?.answer_counts ?? [];
  const total = () => counts().reduce((sum, one) => sum + one.count, 0);
  const voters = () => poll().results?.voter_count;
  const tally = (votes: number, count = voters() ?? 0) => (count > 1 ? text.ofPeople({ votes, count }) : text.votes({ count: votes }));
  const hasTimes = createMemo(() => poll().answers.some((one) => answerMs(one.poll_media.text)));
  const mine = () => myAnswers(poll());
  const canVote = () => !ended() && !isGuestPage;
  // Guests don't hear of votes, so only the final counts are right on their page.
  const decided = () => (isGuestPage ? Boolean(poll().results?.is_finalized) : ended() || mine().length > 0);
  const hint = () => (isGuestPage ? text.membersOnly : poll().allow_multiselect ? text.several : text.one);
  const choose = (answer: number) => {
    if (!canVote()) return;
    const others = poll().allow_multiselect ? mine().filter((one) => one !== answer) : [];
    void attempt(() => vote(props.message, mine().includes(answer) ? others : [...others, answer]));
  };
  return (
    <div class={styles.poll} role="group" aria-labelledby={id}>
      <p id={id} class={styles.question} dir="auto">
        <EmojiText text={poll().question.text} />
      </p>
      <Show when={!ended()}>
        <p class={`${styles.howToVote} soft small`}>{hint()}</p>
      </Show>
      <Index each={poll().answers}>
        {(answer) => {
          const count = () => counts().find((one) => one.id === answer().answer_id)?.count ?? 0;
          const percent = () => Math.round((100 * count()) / (voters() || total() || 1));
          const chosen = () => mine().includes(answer().answer_id);
          const leads = () => ended() && decided() && count() > 0 && counts().every((one) => one.count <= count());
          return (
            <button
              type="button"
              class={styles.answer}
              aria-pressed={chosen()}
              aria-disabled={!canVote()}
              data-leads={leads() || undefined}
              style={{ "--share": `${decided() || peeking() ? percent() : 0}%` }}
              onClick={() => choose(answer().answer_id)}
            >
              <span class={styles.tick} data-several={poll().allow_multiselect || undefined}>
                <Show when={chosen()}>
                  <Icon name="check" size={14} />
                </Show>
              </span>
              <Show when={answer().poll_media.emoji}>{(emoji) => <EmojiImage emoji={emoji()} />}</Show>
              <span class={styles.text}>
                <EmojiText
                  text={
                    answerText(answer().poll_media.text) || (answer().poll_media.emoji?.id && answer().poll_media.emoji?.name)
                  }
                />
              </span>
              <Show when={leads()}>
                <Icon name="crown" size={16} />
                <span class="unseen">{text.winner}</span>
              </Show>
              <Show when={decided() || peeking()}>
                <Show
                  when={voters() === undefined}
                  fallback={<span class={`${styles.count} ${styles.people}`}>{tally(count())}</span>}
                >
                  <span class={styles.count}>{text.votes({ count: count() })}</span>
                  <b class={styles.share}>{text.share({ percent: percent() })}</b>
                </Show>
              </Show>
            </button>
          );
        }}
      </Index>
      <Show when={hasTimes()}>
        <p class="soft small">{text.zone({ zone: timeZone().replaceAll("_", " ") })}</p>
      </Show>
      <p class={styles.foot}>
        <Show when={!isGuestPage}>
          <button type="button" aria-haspopup="dialog" onClick={() => openDialog({ kind: "voters", message: props.message })}>
            {voters() === undefined ? text.votes({ count: total() }) : text.people({ count: voters() ?? 0 })}
          </button>
        </Show>
        <span class="grow" title={full(endsMs())}>
          {ended() ? text.ended : text.ends({ time: stampWithin(endsMs(), today()) })}
        </span>
        <Show when={!decided() && !isGuestPage}>
          <button type="button" onClick={() => setPeeking(!peeking())}>
            {peeking() ? text.hide : text.results}
          </button>
        </Show>
      </p>
      <Show when={hasTimes() && (decided() || peeking())}>
        <CreateEvent message={props.message} poll={poll()} />
      </Show>
    </div>
  );
}
