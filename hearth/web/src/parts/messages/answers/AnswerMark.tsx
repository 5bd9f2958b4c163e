// A post's message shows the answer as a label on the marked reply, or as a card under the question.
import { type JSX, Show } from "solid-js";
import type { Channel, Id } from "../../../core/api/types.ts";
import { answers as text } from "../../../i18n/answers.ts";
import { Icon } from "../../../ui/Icon.tsx";
import { later } from "../../bots/AnswerHosts.tsx";
import styles from "./AnswerMark.module.css";
import { isQuestion } from "./menu.ts";

const AnswerCard = later(() => import("./AnswerCard.tsx"));

export function AnswerMark(props: { id: Id; post: Channel; onJump: (messageId: Id) => void }): JSX.Element {
  return (
    <Show when={props.post.solved && isQuestion(props.post) && [props.post.id, props.post.answer_id].includes(props.id)}>
      <div class={styles.place}>
        <Show when={props.id === props.post.answer_id} fallback={<AnswerCard post={props.post} onJump={props.onJump} />}>
          <p class={styles.label}>
            <Icon name="solved" size={16} />
            {text.answer}
          </p>
        </Show>
      </div>
    </Show>
  );
}
