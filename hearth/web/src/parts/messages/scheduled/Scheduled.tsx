// The messages that the server sends later, each with ways to change, send and delete it.
import { createEffect, createSignal, For, type JSX, Show } from "solid-js";
import { meetThread } from "../../../actions/threads/meeting.ts";
import { refreshScheduled, reschedule, schedule, unschedule } from "../../../actions/messages/scheduled.ts";
import { changedFields } from "../../../core/api/edits.ts";
import { previewUrl } from "../../../core/messages/media/preview.ts";
import { bytes } from "../../../core/time/duration.ts";
import { scheduledContent } from "../../../core/messages/editor/shorthand.ts";
import { fileName } from "../../../core/messages/media/files.ts";
import { fieldTime } from "../../../core/time/fields.ts";
import { serverNow } from "../../../core/time/serverClock.ts";
import { stamp } from "../../../core/time/time.ts";
import { dialogs } from "../../../i18n/dialogs.ts";
import { later } from "../../../i18n/later.ts";
import { messages as words } from "../../../i18n/messages.ts";
import { scheduled as text } from "../../../i18n/scheduled.ts";
import { channelName, channels, isPrivate } from "../../../store/guilds/channels.ts";
import { messages } from "../../../store/messages/messages.ts";
import { returnToDraft } from "../../../store/messages/outbox.ts";
import { emoticons } from "../../../store/shell/prefs.ts";
import { reasonOf, type ScheduledMessage, scheduled } from "../../../store/messages/scheduled.ts";
import { today } from "../../../store/time/clock.ts";
import { Button } from "../../../ui/Button.tsx";
import { Dialog } from "../../../ui/Dialog.tsx";
import { Icon } from "../../../ui/Icon.tsx";
import { attempt, say } from "../../../ui/toast.tsx";
import { DateField } from "../../shell/DateField.tsx";
import { confirm } from "../../shell/dialogs.ts";
import { EditorField } from "../editor/EditorField.tsx";
import type { EditorModel } from "../editor/model.ts";
import { Markdown } from "../markup/Markdown.tsx";
import { Stickers } from "../media/Stickers.tsx";
import styles from "./Scheduled.module.css";
import { maxMessageLength } from "../../../store/shell/serverConfig.ts";
import { createResource } from "../../../ui/loading/resource.ts";
import { LoadError } from "../../../ui/loading/LoadError.tsx";
import { PublicNotice } from "../../community/archive/PublicNotice.tsx";
import { watchNotice } from "../../../store/community/notice.ts";
import { type Preset, Presets, WithPresets } from "../../../ui/fields/Presets.tsx";
import { type Later, laterTimes } from "../../../core/messages/later.ts";
import { byline } from "../../../store/messages/speakers.ts";
import { characters } from "../../../i18n/characters.ts";
import { e2ee } from "../../../i18n/e2ee.ts";
import { isEncrypted } from "../../../store/e2ee/keys.ts";

export function Scheduled(props: { onClose: () => void }): JSX.Element {
  // The typed text is kept here, because its row goes with a reconnect, and when its message is sent.
  const [editing, setEditing] = createSignal<{ id: string; channelId: string; typed?: string } | null>(null);
  createEffect(() => {
    const edit = editing();
    if (!edit || !scheduled.list || scheduled.list.some(({ id }) => id === edit.id)) return;
    setEditing(null);
    if (!edit.typed?.trim()) return;
    returnToDraft(edit.channelId, edit.typed);
    say(text.goneWhileEditing);
  });
  const [refreshed] = createResource(() => refreshScheduled());
  // The last deleted message can be scheduled again.
  const [gone, setGone] = createSignal<ScheduledMessage | null>(null);
  const remove = async (one: ScheduledMessage) => {
    // Deleted files can't come back.
    if (one.attachments.length) return confirm({ ...text.ask, action: dialogs.delete, run: () => unschedule(one) });
    const kept = { ...one };
    if (await attempt(() => unschedule(one))) setGone(kept);
  };
  const undo = async (one: ScheduledMessage) => {
    const message = { channelId: one.channel_id, content: one.content, replyTo: one.reply_to ?? undefined, ping: one.ping, stickers: one.sticker_items, character: one.character };
    if (await attempt(() => schedule(message, Date.parse(one.scheduled_at)))) setGone(null);
  };
  return (
    <Dialog title={text.title} wide onClose={props.onClose}>
      <Show when={gone()}>
        {(one) => (
          <p class={styles.gone} role="status">
            {text.removed} <Button onClick={() => void undo(one())}>{words.undo}</Button>
          </p>
        )}
      </Show>
      <ul class={styles.list}>
        <For each={scheduled.list ?? []} fallback={<li class="soft"><LoadError of={refreshed}>{scheduled.list ? text.none : "…"}</LoadError></li>}>
          {(one) => (
            <li>
              <Show when={editing()?.id === one.id} fallback={<Entry one={one} onEdit={() => setEditing({ id: one.id, channelId: one.channel_id })} onRemove={() => void remove(one)} />}>
                <Edit one={one} typed={editing()?.typed} onType={(typed) => setEditing((edit) => edit && { ...edit, typed })} onDone={() => setEditing(null)} />
              </Show>
            </li>
          )}
        </For>
      </ul>
    </Dialog>
  );
}

function Entry(props: { one: ScheduledMessage; onEdit: () => void; onRemove: () => void }): JSX.Element {
  meetThread(() => props.one.channel_id);
  const place = () => {
    const channel = channels[props.one.channel_id];
    return channel ? `${isPrivate(channel) ? "@" : "#"}${channelName(channel)}` : text.elsewhere;
  };
  const reply = () => {
    const to = messages[props.one.reply_to ?? ""];
    return to ? text.reply({ name: byline(channels[props.one.channel_id]?.guild_id, to) }) : text.replyElsewhere;
  };
  const predatesEncryption = () => isEncrypted(props.one.channel_id) && !props.one.sealed;
  return (
    <>
      <p class="soft small">
        {text.where({ channel: place(), time: stamp(Date.parse(props.one.scheduled_at), today()) })}
        {predatesEncryption() && ` · ${e2ee.flags.plain}`}
      </p>
      <Show when={props.one.character}>{(character) => <p class="soft small">{characters.speaker.posting({ name: <bdi>{character().name}</bdi> })}</p>}</Show>
      <Show when={props.one.reply_to}>
        <p class="soft small">{reply()}</p>
      </Show>
      <Show when={props.one.content}>
        <Markdown class={styles.text} text={props.one.content} isPlain={!isEncrypted(props.one.channel_id)} guildId={channels[props.one.channel_id]?.guild_id} />
      </Show>
      <Stickers list={props.one.sticker_items} size={64} />
      <Show when={props.one.attachments.length}>
        <ul class={styles.files} aria-label={text.files}>
          <For each={props.one.attachments}>
            {(file) => (
              <li>
                <Show when={!file.sealed && file.width && file.content_type?.startsWith("image/")} fallback={<Icon name="clip" size={20} />}>
                  <img src={previewUrl(file, { width: 96, height: 96 }, { cover: true, still: true })} alt={file.description ?? ""} />
                </Show>
                <span class="cut" dir="auto">
                  {fileName(file)}
                </span>
                <span class="soft small">{bytes(file.size)}</span>
              </li>
            )}
          </For>
        </ul>
      </Show>
      <Show when={props.one.error}>
        <p class="bad small">{reasonOf(props.one)}</p>
      </Show>
      <div class={styles.buttons}>
        <Show when={predatesEncryption() && !props.one.attachments.length}>
          <Button kind="primary" onClick={() => void attempt(() => reschedule(props.one, {}))}>
            {e2ee.encrypt}
          </Button>
        </Show>
        <Button onClick={props.onEdit}>{words.edit}</Button>
        <Button onClick={() => void attempt(() => reschedule(props.one, { atMs: serverNow() }))}>{text.now}</Button>
        <Button kind="quiet" onClick={props.onRemove}>
          {dialogs.delete}
        </Button>
      </div>
    </>
  );
}

function Edit(props: { one: ScheduledMessage; typed?: string; onType: (text: string) => void; onDone: () => void }): JSX.Element {
  const original = props.one.content;
  const content = () => props.typed ?? original;
  const [time, setTime] = createSignal(fieldTime(Date.parse(props.one.scheduled_at)));
  const initial = { content: original, time: time() };
  const [wrong, setWrong] = createSignal("");
  const empty = () => !content().trim() && !props.one.attachments.length && !props.one.sticker_items.length;
  const consent = watchNotice(props.one.channel_id);
  const presets = Object.entries(laterTimes(serverNow())).map(([name, at]): Preset => [fieldTime(at), later.remind[name as Later]]);
  const changeTime = (next: string) => {
    setTime(next);
    setWrong("");
  };
  let editor!: EditorModel;
  const save = async () => {
    const { one } = props;
    const edits = changedFields(initial, { content: content(), time: time() });
    // A message that failed is tried again only at a new time.
    const atMs = edits.time || one.error ? new Date(time()).getTime() : undefined;
    if (atMs !== undefined && !(atMs > serverNow())) return setWrong(later.remind.past);
    if (!editor.textarea().reportValidity() || !(await attempt(editor.loadMembers))) return;
    const edited = edits.content === undefined ? undefined : scheduledContent(edits.content, emoticons());
    if (await attempt(() => reschedule(one, { content: edited, atMs, consent: consent() }))) props.onDone();
  };
  return (
    <div class={styles.edit}>
      <PublicNotice channel={channels[props.one.channel_id]} />
      <EditorField
        ref={(model) => (editor = model)}
        label={text.text}
        channel={channels[props.one.channel_id]}
        maxLength={maxMessageLength(props.one.content)}
        allowSilent
        value={content()}
        onChange={props.onType}
      />
      <WithPresets>
        <DateField label={later.remind.own} value={time()} error={wrong()} onInput={changeTime} />
        <Presets plain label={later.remind.own} value={time()} options={presets} onChange={changeTime} />
      </WithPresets>
      <div class={styles.buttons}>
        <Button kind="primary" disabled={empty() || !time()} onClick={() => void save()}>
          {dialogs.save}
        </Button>
        <Button onClick={props.onDone}>{dialogs.cancel}</Button>
      </div>
    </div>
  );
}
