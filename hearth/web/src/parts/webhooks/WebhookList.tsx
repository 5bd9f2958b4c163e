// The webhooks of a channel or of a whole community, each with its last use.
import { createSignal, type JSX, Show } from "solid-js";
import { createResource } from "../../ui/loading/resource.ts";
import { listWebhooks, replaceAddress } from "../../actions/webhooks/webhooks.ts";
import type { Id } from "../../core/api/types.ts";
import { addressOf, isFollower, isFound, type Webhook } from "../../core/webhooks/webhooks.ts";
import { copies } from "../../i18n/copies.ts";
import { webhooks as text } from "../../i18n/webhooks.ts";
import { webhookChanges } from "../../store/webhooks/webhooks.ts";
import { publicOrigin } from "../../store/shell/origins.ts";
import { Button, IconButton } from "../../ui/Button.tsx";
import { copy } from "../../ui/clipboard.ts";
import { Dialog } from "../../ui/Dialog.tsx";
import { TextField } from "../../ui/Field.tsx";
import { loaded } from "../../ui/loaded.ts";
import { Rows, steady } from "../../ui/Rows.tsx";
import { askToStopFollowing } from "../messages/copies/questions.ts";
import { confirm, dropQuestion } from "../shell/dialogs.ts";
import { Address, creatorOf, placeOf, Summary } from "./pieces.tsx";
import { WebhookForm } from "./WebhookForm.tsx";
import styles from "./webhooks.module.css";

export function WebhookList(props: { guildId: Id; channelId?: Id }): JSX.Element {
  const [found] = createResource(() => [webhookChanges()], () => listWebhooks(props.guildId, props.channelId));
  const all = steady(found);
  const [query, setQuery] = createSignal("");
  const [form, setForm] = createSignal<{ webhook?: Webhook }>();
  /** The webhook whose new address is shown. */
  const [fresh, setFresh] = createSignal<{ webhook: Webhook; title: string; intro?: string }>();
  const shown = () => all.filter((one) => isFound(one, [one.name, placeOf(one.channel_id), creatorOf(one)], query()));
  const replace = ({ id, name }: Webhook) =>
    confirm({
      ...text.replace,
      title: text.replace.title({ name }),
      run: async () => {
        const webhook = await replaceAddress(id);
        dropQuestion();
        setFresh({ webhook, title: text.replace.fresh, intro: text.replace.done });
      },
    });
  const created = (webhook: Webhook) => {
    setForm();
    setFresh({ webhook, title: text.form.created });
  };
  return (
    <div class={styles.list}>
      <div class={styles.head}>
        <p class="soft">{text.intro}</p>
        <Button kind="primary" icon="plus" onClick={() => setForm({})}>
          {text.create}
        </Button>
      </div>
      <Show when={!props.channelId && (loaded(found)?.length || query())}>
        <TextField label={text.find} type="search" autocomplete="off" value={query()} onInput={(event) => setQuery(event.currentTarget.value)} />
      </Show>
      <Rows found={found} list={shown()} nothing={query() ? text.notFound : text.none}>
        {(one) => (
          <>
            <Summary webhook={one} withChannel={!props.channelId} />
            <div class={styles.buttons}>
              <Show when={one.token}>
                <Button kind="quiet" onClick={() => void copy(addressOf(one, publicOrigin()))}>
                  {text.copy}
                </Button>
              </Show>
              <Show when={!one.feed}>
                <Button kind="quiet" onClick={() => (isFollower(one) ? askToStopFollowing(one) : replace(one))}>
                  {isFollower(one) ? copies.following.stop : text.replace.short}
                </Button>
              </Show>
              <IconButton icon="pencil" size={18} label={text.edit({ name: one.name })} onClick={() => setForm({ webhook: { ...one } })} />
            </div>
          </>
        )}
      </Rows>
      <Show when={form()} keyed>
        {({ webhook }) => <WebhookForm guildId={props.guildId} channelId={props.channelId} webhook={webhook} onCreated={created} onClose={() => setForm()} />}
      </Show>
      <Show when={fresh()} keyed>
        {({ webhook, title, intro }) => (
          <Dialog
            title={title}
            intro={intro}
            onClose={() => setFresh()}
            onSubmit={() => setFresh()}
            actions={
              <Button type="submit" kind="primary">
                {text.form.done}
              </Button>
            }
          >
            <Address webhook={webhook} />
          </Dialog>
        )}
      </Show>
    </div>
  );
}
