// Creates a webhook, or changes its name, picture and channel.
import { createSignal, type JSX, Show } from "solid-js";
import { changeWebhook, createWebhook, deleteWebhook } from "../../actions/webhooks/webhooks.ts";
import { avatarUrl } from "../../core/api/cdn.ts";
import type { Id } from "../../core/api/types.ts";
import { hasAddress, mentionsEveryone, type Webhook } from "../../core/webhooks/webhooks.ts";
import { webhooks as text } from "../../i18n/webhooks.ts";
import { channels, channelTree, isVoice, may } from "../../store/guilds/channels.ts";
import { roles } from "../../store/guilds/guilds.ts";
import { Avatar } from "../../ui/Avatar.tsx";
import { Button } from "../../ui/Button.tsx";
import { Dialog } from "../../ui/Dialog.tsx";
import { SelectField, TextField } from "../../ui/Field.tsx";
import { ImagePicker } from "../messages/media/ImagePicker.tsx";
import { sending } from "../../ui/sending.ts";
import { confirm } from "../shell/dialogs.ts";
import { Address, placeOf } from "./pieces.tsx";
import styles from "./webhooks.module.css";

/** Return the channels in which the person manages webhooks, text channels first. */
export function managedChannels(guildId: Id): Id[] {
  const all = channelTree(guildId).flatMap((branch) => branch.channels).filter((one) => may(one, "MANAGE_WEBHOOKS"));
  return all.sort((a, b) => Number(isVoice(a)) - Number(isVoice(b))).map((one) => one.id);
}

/** Without `webhook`, the form creates one, by default in `channelId`, and hands it to `onCreated`. */
export function WebhookForm(props: { guildId: Id; channelId?: Id; webhook?: Webhook; onCreated: (made: Webhook) => void; onClose: () => void }): JSX.Element {
  const { webhook, guildId } = props;
  const words = text.form;
  const [name, setName] = createSignal(webhook?.name ?? "");
  const [channelId, setChannelId] = createSignal(webhook?.channel_id ?? props.channelId ?? managedChannels(guildId)[0] ?? "");
  /** The chosen picture; null removes the present one. */
  const [avatar, setAvatar] = createSignal<string | null>();
  const picture = () => (avatar() === undefined ? avatarUrl(webhook) : (avatar() ?? undefined));
  const isLoud = () => {
    const [channel, everyone] = [channels[channelId()], roles[guildId]?.[guildId]];
    return Boolean((!webhook || hasAddress(webhook)) && channel && everyone && mentionsEveryone(channel, everyone));
  };
  const form = sending(async () => {
    if (!webhook) return props.onCreated(await createWebhook(channelId(), { name: name().trim(), avatar: avatar() }));
    // Send only what was changed here: somebody else may have changed the rest.
    await changeWebhook(webhook.id, {
      avatar: avatar(),
      ...(name() !== webhook.name && { name: name().trim() }),
      ...(channelId() !== webhook.channel_id && { channel_id: channelId() }),
    });
    props.onClose();
  });
  const remove = (doomed: Webhook) =>
    confirm({ ...text.remove, title: text.remove.title({ name: doomed.name }), run: () => deleteWebhook(doomed.id).then(props.onClose) });
  return (
    <Dialog
      title={webhook ? words.title : text.create}
      cancel={!webhook}
      onClose={props.onClose}
      onSubmit={() => void form.send()}
      actions={
        <>
          {webhook && (
            <>
              <Button kind="quiet" icon="trash" onClick={() => remove(webhook)}>
                {text.remove.action}
              </Button>
              <span class="grow" />
            </>
          )}
          <Button type="submit" kind="primary" busy={form.busy()} disabled={!name().trim() || !channelId()}>
            {webhook ? words.save : words.create}
          </Button>
        </>
      }
    >
      <ImagePicker label={words.picture} present={picture() !== undefined} onChoose={setAvatar}>
        <Avatar id={webhook?.id ?? guildId} name={name()} src={picture()} size={64} />
      </ImagePicker>
      <TextField label={words.name} hint={words.nameHint} maxlength="80" autocomplete="off" value={name()} onInput={(event) => setName(event.currentTarget.value)} />
      <SelectField
        label={words.channel}
        hint={isLoud() ? words.loud : words.quiet}
        options={managedChannels(guildId).map((id) => [id, placeOf(id)])}
        value={channelId()}
        onChange={(event) => setChannelId(event.currentTarget.value)}
      />
      <Show when={form.error()}>
        <p class="bad" role="alert">
          {form.error()}
        </p>
      </Show>
      {webhook && hasAddress(webhook) && (
        <div class={styles.part}>
          <Address webhook={webhook} />
        </div>
      )}
    </Dialog>
  );
}
