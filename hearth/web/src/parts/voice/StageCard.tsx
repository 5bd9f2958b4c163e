// The card of an invitation or of requests to speak, above whatever the user is looking at.
import { type JSX, Show } from "solid-js";
import { answerInvitation } from "../../actions/voice/stage.ts";
import type { Channel } from "../../core/api/types.ts";
import { room } from "../../i18n/room.ts";
import { channelName } from "../../store/guilds/channels.ts";
import { Button } from "../../ui/Button.tsx";
import { attempt } from "../../ui/toast.tsx";
import styles from "./Ringing.module.css";
import { showCall } from "./showCall.ts";
import { dismissRequests, hasUnseenInvitation, unseenRequests } from "./stagePrompts.ts";

const text = room.stage;

export default function StageCard(props: { stage: Channel }): JSX.Element {
  const message = () => (hasUnseenInvitation() ? text.invitation : text.asking({ count: unseenRequests().length }));
  function answer(isAccepted: boolean): void {
    const { stage } = props;
    void attempt(() => answerInvitation(stage, isAccepted));
  }
  return (
    <section class={styles.call} data-region role="alertdialog" aria-label={message()}>
      <p role="alert">
        <b class="cut">{channelName(props.stage)}</b>
        {message()}
      </p>
      <div class={styles.buttons}>
        <Show
          when={hasUnseenInvitation()}
          fallback={
            <>
              <Button onClick={dismissRequests}>{room.notNow}</Button>
              <Button kind="primary" data-entrance onClick={() => showCall(props.stage)}>
                {text.show}
              </Button>
            </>
          }
        >
          <Button onClick={() => answer(false)}>{room.notNow}</Button>
          <Button kind="primary" icon="mic" data-entrance onClick={() => answer(true)}>
            {text.speak}
          </Button>
        </Show>
      </div>
    </section>
  );
}
