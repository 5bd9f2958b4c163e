// Stands in for the profile of a webhook: where a message came from, and the remedies for a leaked address.
import { createSignal, type JSX, Show } from "solid-js";
import { deleteMessagesOf, getWebhook, replaceAddress } from "../../actions/webhooks/webhooks.ts";
import { reasonOf, Refusal } from "../../core/api/refusal.ts";
import { type Message, MessageFlag } from "../../core/api/types.ts";
import type { Webhook } from "../../core/webhooks/webhooks.ts";
import { copies } from "../../i18n/copies.ts";
import { webhooks as text } from "../../i18n/webhooks.ts";
import { channels, may } from "../../store/guilds/channels.ts";
import { userName, users } from "../../store/users/users.ts";
import { Button } from "../../ui/Button.tsx";
import { Dialog } from "../../ui/Dialog.tsx";
import { attempt, say } from "../../ui/toast.tsx";
import { askToStopFollowing } from "../messages/copies/questions.ts";
import { confirm } from "../shell/dialogs.ts";
import { span } from "../shell/durations.ts";
import { Address, placeOf, Summary } from "./pieces.tsx";
import { createResource } from "../../ui/loading/resource.ts";
import { isTransient } from "../../ui/loading/failures.ts";
import styles from "./webhooks.module.css";
import { Presets } from "../../ui/fields/Presets.tsx";

const UNKNOWN_WEBHOOK = 10015;
const SPANS_S = [3600, 86_400, 604_800];

export function AboutWebhook(props: { message: Message; onClose: () => void }): JSX.Element {
  const { author, application_id, channel_id } = props.message;
  const [webhook, setWebhook] = createSignal<Webhook>();
  const followed = props.message.flags & MessageFlag.FOLLOWED;
  const [fault, setFault] = createSignal("");
  // Greetings, and alerts of the server itself, have the ID of their community.
  const isAutomatic = author.id === channels[channel_id]?.guild_id;
  createResource(async () => {
    if (!may(channels[channel_id], "MANAGE_WEBHOOKS") || isAutomatic) return;
    await getWebhook(author.id).then(setWebhook, (failure) => {
      if (isTransient(failure)) throw failure;
      setFault(failure instanceof Refusal && failure.code === UNKNOWN_WEBHOOK ? (followed ? copies.following.stopped : text.about.gone) : reasonOf(failure));
    });
  });
  // An application has the ID of its bot.
  const app = () => users[application_id ?? ""];
  return (
    <Dialog title={author.username} intro={followed ? copies.following.intro : isAutomatic ? text.about.automatic : text.about.intro} onClose={props.onClose}>
      <Show when={app()}>{(bot) => <p>{text.about.app({ name: userName(bot()) })}</p>}</Show>
      <Show when={fault()}>
        <p role="status">{fault()}</p>
      </Show>
      <Show when={webhook()}>{(one) => (followed ? <Following webhook={one()} onStopped={props.onClose} /> : <Remedies webhook={one()} onReplaced={setWebhook} />)}</Show>
    </Dialog>
  );
}

function Following(props: { webhook: Webhook; onStopped: () => void }): JSX.Element {
  return (
    <>
      <div class={styles.origin}>
        <Summary webhook={props.webhook} withChannel />
      </div>
      <div>
        <Button onClick={() => askToStopFollowing(props.webhook, props.onStopped)}>{copies.following.stop}</Button>
      </div>
    </>
  );
}

function Remedies(props: { webhook: Webhook; onReplaced: (webhook: Webhook) => void }): JSX.Element {
  const [replaced, setReplaced] = createSignal(false);
  const [busy, setBusy] = createSignal(false);
  const [seconds, setSeconds] = createSignal(3600);
  let part!: HTMLDivElement;
  // The text above the button says what happens, so no question follows.
  const replace = async () => {
    setBusy(true);
    setReplaced(await attempt(async () => props.onReplaced(await replaceAddress(props.webhook.id))));
    setBusy(false);
    part.querySelector<HTMLElement>("button")?.focus();
  };
  const clean = () => {
    const { id, name, channel_id } = props.webhook;
    confirm({
      title: text.clean.title({ name }),
      text: text.clean.text({ channel: placeOf(channel_id), time: span(seconds()) }),
      action: text.clean.action,
      run: async () => say(text.clean.done({ count: await deleteMessagesOf(id, seconds()) })),
    });
  };
  return (
    <>
      <div class={styles.origin}>
        <Summary webhook={props.webhook} withChannel />
      </div>
      <Show when={!props.webhook.feed}>
        <div ref={part} class={styles.part}>
          <Show
            when={replaced()}
            fallback={
              <>
                <h3>{text.about.leaked}</h3>
                <p class="soft">{text.about.remedy}</p>
                <div>
                  <Button kind="bad" icon="key" busy={busy()} onClick={() => void replace()}>
                    {text.replace.action}
                  </Button>
                </div>
              </>
            }
          >
            <p role="status">
              <b>{text.replace.done}</b>
            </p>
            <Address webhook={props.webhook} />
          </Show>
        </div>
      </Show>
      <Show when={may(channels[props.webhook.channel_id], "MANAGE_MESSAGES")}>
        <div class={styles.part}>
          <h3>{text.clean.heading}</h3>
          <div class={styles.line}>
            <Presets
              label={text.clean.label}
              options={SPANS_S.map((each) => [String(each), span(each)])}
              value={String(seconds())}
              onChange={(value) => setSeconds(Number(value))}
            />
            <Button icon="trash" onClick={clean}>
              {text.clean.action}
            </Button>
          </div>
        </div>
      </Show>
    </>
  );
}
