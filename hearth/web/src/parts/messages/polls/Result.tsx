// The message that announces the result of a poll.
import { type JSX, Show } from "solid-js";
import type { Message } from "../../../core/api/types.ts";
import { polls as text } from "../../../i18n/polls.ts";
import { Button } from "../../../ui/Button.tsx";
import { jumpTo } from "../jump.ts";
import { EmojiText } from "../markup/Markdown.tsx";
import { EmojiImage } from "../reactions/Reactions.tsx";
import { answerText } from "./answerText.ts";
import styles from "./polls.module.css";

export default function Result(props: { message: Message }): JSX.Element {
  const field = (name: string) => props.message.embeds[0]?.fields?.find((one) => one.name === name)?.value;
  const total = () => Number(field("total_votes") ?? 0);
  const won = () => field("victor_answer_id") !== undefined;
  const tally = () => {
    const [votes, voters] = [Number(field("victor_answer_votes")), Number(field("total_voters"))];
    if (voters) return won() && voters > 1 ? text.result.wonPeople({ votes, count: voters }) : text.people({ count: voters });
    return won() ? text.result.won({ votes, count: total() }) : text.votes({ count: total() });
  };
  const view = () => jumpTo({ id: props.message.message_reference?.message_id ?? props.message.id, channel_id: props.message.channel_id });
  return (
    <div class={styles.result}>
      <Show when={field("victor_answer_emoji_name")}>
        {(name) => <EmojiImage emoji={{ id: field("victor_answer_emoji_id") ?? null, name: name(), animated: field("victor_answer_emoji_animated") === "true" }} />}
      </Show>
      <p>
        <b dir="auto">
          {won() ? <EmojiText text={answerText(field("victor_answer_text"))} /> : total() ? text.result.tie : text.result.empty}
        </b>
        <Show when={total()}>
          <span class="soft small">{tally()}</span>
        </Show>
      </p>
      <Button onClick={view}>{text.result.view}</Button>
    </div>
  );
}
