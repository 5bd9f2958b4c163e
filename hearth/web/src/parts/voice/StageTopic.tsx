// Opens a stage with a topic, or changes the topic.
import { createSignal, type JSX, Show } from "solid-js";
import { openStage } from "../../actions/voice/stage.ts";
import type { Id } from "../../core/api/types.ts";
import { dialogs } from "../../i18n/dialogs.ts";
import { channels, may } from "../../store/guilds/channels.ts";
import { stages } from "../../store/voice/voice.ts";
import { Button } from "../../ui/Button.tsx";
import { Dialog } from "../../ui/Dialog.tsx";
import { Switch, TextField } from "../../ui/Field.tsx";
import { attempt } from "../../ui/toast.tsx";

const text = dialogs.stage;

export default function StageTopic(props: { channelId: Id; onClose: () => void }): JSX.Element {
  const live = stages[props.channelId];
  const [topic, setTopic] = createSignal(live?.topic ?? "");
  const [notify, setNotify] = createSignal(false);
  const [open, setOpen] = createSignal(live?.privacy_level === 1);
  const form = () => ({ topic: topic().trim(), privacy_level: open() ? 1 : 2 });
  const initial = form();
  const submit = () => attempt(() => openStage(props.channelId, initial, form(), notify())).then((done) => done && props.onClose());
  return (
    <Dialog
      title={live ? text.change : text.open}
      intro={live ? undefined : text.intro}
      onClose={props.onClose}
      onSubmit={() => void submit()}
      cancel
      actions={
        <Button type="submit" kind="primary" disabled={!topic().trim()}>
          {live ? dialogs.save : text.action}
        </Button>
      }
    >
      <TextField label={text.topic} placeholder={text.example} maxlength="120" autofocus value={topic()} onInput={(event) => setTopic(event.currentTarget.value)} />
      <Show when={!live && may(channels[props.channelId], "MENTION_EVERYONE")}>
        <Switch label={text.notify} hint={text.notifyHint} checked={notify()} onChange={setNotify} />
      </Show>
      <Switch label={text.public} hint={text.publicHint} checked={open()} onChange={setOpen} />
    </Dialog>
  );
}
