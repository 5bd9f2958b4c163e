// Settings of a thread or post: name, tags, time until it is archived, slow mode, and who can add people.
import { type JSX, Show } from "solid-js";
import { createStore } from "solid-js/store";
import { changeThread, type ThreadChange } from "../../actions/threads/threads.ts";
import type { Channel } from "../../core/api/types.ts";
import { dialogs } from "../../i18n/dialogs.ts";
import { threads as text } from "../../i18n/threads.ts";
import { Button } from "../../ui/Button.tsx";
import { Dialog } from "../../ui/Dialog.tsx";
import { Switch, TextField } from "../../ui/Field.tsx";
import { sending } from "../../ui/sending.ts";
import { PostTags } from "./forum/Tags.tsx";
import { isSecret, moderates, parentOf, wordsFor } from "./rights.ts";
import { ArchiveField, SlowField } from "./TimeFields.tsx";
import { watchNotice } from "../../store/community/notice.ts";
import { PublicNotice } from "../community/archive/PublicNotice.tsx";

export function EditThread(props: { thread: Channel; onClose: () => void }): JSX.Element {
  const { thread } = props;
  /** Only what was changed here is sent: somebody else may have changed the rest. */
  const [change, setChange] = createStore<ThreadChange>({});
  const name = () => change.name ?? thread.name ?? "";
  const consent = watchNotice(thread.id);
  const { busy, error, send } = sending(async () => {
    if (Object.keys(change).length) await changeThread(thread.id, { ...change, archive_consent: consent() });
    props.onClose();
  });
  return (
    <Dialog
      title={wordsFor(thread).edit}
      onClose={props.onClose}
      onSubmit={() => void send()}
      cancel
      actions={
        <Button type="submit" kind="primary" busy={busy()} disabled={!name().trim()}>
          {dialogs.save}
        </Button>
      }
    >
      <TextField label={wordsFor(thread).name} maxlength="100" value={name()} onInput={(event) => setChange({ name: event.currentTarget.value })} />
      <PublicNotice channel={thread} />
      <Show when={parentOf(thread)}>
        {(forum) => <PostTags forum={forum()} chosen={change.applied_tags ?? thread.applied_tags ?? []} onChange={(applied_tags) => setChange({ applied_tags })} />}
      </Show>
      <ArchiveField value={change.auto_archive_duration ?? thread.thread_metadata?.auto_archive_duration ?? 0} onChange={(auto_archive_duration) => setChange({ auto_archive_duration })} />
      <Show when={moderates(thread)}>
        <SlowField label={dialogs.channel.slow} value={change.rate_limit_per_user ?? thread.rate_limit_per_user ?? 0} onChange={(rate_limit_per_user) => setChange({ rate_limit_per_user })} />
      </Show>
      <Show when={isSecret(thread) && !thread.contact}>
        <Switch label={text.invitable} checked={change.invitable ?? thread.thread_metadata?.invitable ?? true} onChange={(invitable) => setChange({ invitable })} />
      </Show>
      <Show when={error()}>
        <p class="bad small" role="alert">
          {error()}
        </p>
      </Show>
    </Dialog>
  );
}
