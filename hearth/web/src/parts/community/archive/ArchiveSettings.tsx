// A manager's switches for publishing a channel.
import { createSignal, type JSX, Show } from "solid-js";
import { setChannelArchive } from "../../../actions/community/archive.ts";
import type { Channel } from "../../../core/api/types.ts";
import { archive as text } from "../../../i18n/archive.ts";
import { dialogs } from "../../../i18n/dialogs.ts";
import { may, publicChannel } from "../../../store/guilds/channels.ts";
import { serverConfig } from "../../../store/shell/serverConfig.ts";
import { publicOrigin } from "../../../store/shell/origins.ts";
import { Button } from "../../../ui/Button.tsx";
import { copy } from "../../../ui/clipboard.ts";
import { Switch, TextField } from "../../../ui/Field.tsx";
import { sending } from "../../../ui/sending.ts";
import { say } from "../../../ui/toast.tsx";
import styles from "./Archive.module.css";

export function ArchiveSettings(props: { channel: Channel }): JSX.Element {
  const [edits, setEdits] = createSignal({});
  const values = () => ({
    published: Boolean(props.channel.archive),
    invite: may(props.channel, "CREATE_INSTANT_INVITE"),
    apps: false,
    ...props.channel.archive,
    ...edits(),
  });
  const edit = (name: string) => (on: boolean) => setEdits({ ...edits(), [name]: on });
  const form = sending(async () => {
    await setChannelArchive(props.channel.id, values());
    setEdits({});
    say(text.saved);
  });
  const link = () => `${publicOrigin()}/archive/${props.channel.id}`;
  return (
    <>
      <Switch label={text.publish} hint={text.publishHint} checked={values().published} onChange={edit("published")} />
      <Show when={values().published}>
        <Switch label={text.invite} hint={text.inviteHint} checked={values().invite} onChange={edit("invite")} />
        <Switch label={text.apps} hint={text.appsHint} checked={values().apps} onChange={edit("apps")} />
      </Show>
      <Show when={props.channel.archive}>
        <Show
          when={publicChannel(props.channel)}
          fallback={<p role="status">{serverConfig().public_archive ? text.paused : text.disabled}</p>}
        >
          <TextField label={text.link} readonly value={link()} onFocus={(event) => event.currentTarget.select()} />
        </Show>
      </Show>
      <Show when={form.error()}>
        <p class="bad" role="alert">
          {form.error()}
        </p>
      </Show>
      <div class={styles.row}>
        <Show when={publicChannel(props.channel)}>
          <Button icon="copy" onClick={() => void copy(link())}>
            {text.copy}
          </Button>
        </Show>
        <span class="grow" />
        <Button kind="primary" busy={form.busy()} onClick={() => void form.send()}>
          {dialogs.save}
        </Button>
      </div>
    </>
  );
}
