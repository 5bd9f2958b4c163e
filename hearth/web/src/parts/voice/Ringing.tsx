// An incoming call, with buttons to answer or decline it.
import { For, type JSX } from "solid-js";
import { call, decline } from "../../actions/voice/voice.ts";
import type { Id } from "../../core/api/types.ts";
import { ringing as text } from "../../i18n/ringing.ts";
import { channelName, channels } from "../../store/guilds/channels.ts";
import { setPane } from "../../store/shell/place.ts";
import { ringing, voicesIn } from "../../store/voice/voice.ts";
import { Button } from "../../ui/Button.tsx";
import { navigate } from "../../ui/router.ts";
import { attempt } from "../../ui/toast.tsx";
import { Face } from "../users/Face.tsx";
import styles from "./Ringing.module.css";

export default function Ringing(): JSX.Element {
  return (
    <div class={styles.calls}>
      <For each={ringing()}>{(id) => <Card id={id} />}</For>
    </div>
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
    if (!one) return;
    setPane("none");
    navigate(`/channels/@me/${one.id}`);
    void attempt(() => call(one, false));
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
