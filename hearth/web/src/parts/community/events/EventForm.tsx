// The form that creates or changes an event.
import { createEffect, createSignal, type JSX, on, Show } from "solid-js";
import { createStore } from "solid-js/store";
import { changeEvent, createEvent } from "../../../actions/community/planned.ts";
import { changedFields } from "../../../core/api/edits.ts";
import { canStartOn, coverUrl, type Planned, RHYTHMS, type Rhythm, rhythmOf, ruleOf, Status, Where, zoneOf } from "../../../core/community/planned.ts";
import { fieldTime } from "../../../core/time/fields.ts";
import { Refusal, reasonOf } from "../../../core/api/refusal.ts";
import { addFieldWords } from "../../../core/api/refusals.ts";
import { ChannelType, type Id } from "../../../core/api/types.ts";
import { serverNow } from "../../../core/time/serverClock.ts";
import { dialogs } from "../../../i18n/dialogs.ts";
import { events } from "../../../i18n/events.ts";
import { channelTree } from "../../../store/guilds/channels.ts";
import { Button } from "../../../ui/Button.tsx";
import { Dialog } from "../../../ui/Dialog.tsx";
import { Choice, SelectField, TextField } from "../../../ui/Field.tsx";
import { EditorField } from "../../messages/editor/EditorField.tsx";
import { ImagePicker } from "../../messages/media/ImagePicker.tsx";
import pair from "../../shell/Pair.module.css";
import styles from "./Events.module.css";
import { describeRhythm } from "./rhythms.ts";
import { mayHost } from "./words.ts";
import { EndField, SeriesEndField, StartField } from "./TimeFields.tsx";

const text = events.form;
addFieldWords(events.faults);

const HOUR_MS = 3_600_000;
const COVER_PX = 1280;
const TYPES: Record<number, number> = { [Where.VOICE]: ChannelType.VOICE, [Where.STAGE]: ChannelType.STAGE };
/** The fields of the request that have a control for their error. */
const FIELDS = /^(name|scheduled_\w+|entity_metadata|recurrence_rule)/;

export function EventForm(props: {
  guildId: Id;
  event?: Planned;
  startMs?: number;
  onSaved: () => void;
  onClose: () => void;
}): JSX.Element {
  const { guildId, event } = props;
  const running = event?.status === Status.ACTIVE;
  const zone = zoneOf(event?.recurrence_rule);
  const rooms = (where: number) => channelTree(guildId).flatMap((branch) => branch.channels).filter((one) => one.type === TYPES[where] && !one.temporary && mayHost(guildId, where, one));
  const places = [Where.VOICE, Where.STAGE, Where.ELSEWHERE].filter((where) => where === Where.ELSEWHERE || rooms(where).length);
  const first = {
    name: event?.name ?? "",
    description: event?.description ?? "",
    where: event?.entity_type ?? (places[0] as number),
    channel: event?.channel_id ?? "",
    location: event?.entity_metadata?.location ?? "",
    start: fieldTime(event?.scheduled_start_time ?? props.startMs ?? new Date(serverNow() + 1.5 * HOUR_MS).setMinutes(0)),
    end: fieldTime(event?.scheduled_end_time),
    rhythm: rhythmOf(event?.recurrence_rule ?? null),
    until: fieldTime(event?.recurrence_rule?.end).slice(0, 10),
  };
  const [form, set] = createStore({ ...first });
  const [cover, setCover] = createSignal<string | null>();
  const [busy, setBusy] = createSignal(false);
  const [failure, setFailure] = createSignal<unknown>();
  createEffect(on(() => ({ ...form }), () => setFailure()));
  const faults = () => Object.entries(failure() instanceof Refusal ? (failure() as Refusal).fields : {});
  const fault = (field: string) => faults().find(([path]) => path.startsWith(field))?.[1];
  const elsewhere = () => form.where === Where.ELSEWHERE;
  const channelId = () => (rooms(form.where).find((one) => one.id === form.channel) ?? rooms(form.where)[0])?.id;
  const shownCover = () => (cover() === undefined ? event && coverUrl(event) : cover());

  /** Move the end along with the start, so that the event keeps its length. */
  const moveStart = (start: string) => {
    if (!start) return;
    const length = Date.parse(form.end) - Date.parse(form.start);
    set({ start, ...(length > 0 && { end: fieldTime(Date.parse(start) + length) }) });
  };
  /** Return the times that changed. A new start or rule would remove the changes of single dates. */
  const times = () => {
    const start = new Date(form.start);
    const moved = !event || form.start !== first.start;
    const ruled = moved || form.rhythm !== first.rhythm;
    // An untouched last day still ends at the midnight of whoever chose it.
    const last = form.until === first.until ? event?.recurrence_rule?.end : form.until && `${form.until}T23:59:59`;
    const end = last ? new Date(last) : null;
    return {
      ...(moved && { scheduled_start_time: start.toISOString() }),
      ...((moved || form.end !== first.end) && { scheduled_end_time: form.end ? new Date(form.end).toISOString() : null }),
      ...(form.until !== first.until && event?.recurrence_rule && { recurrence_rule: { ...event.recurrence_rule, end } }),
      ...(ruled && form.rhythm !== "custom" && { recurrence_rule: ruleOf(form.rhythm, start, end, zone) }),
    };
  };
  const save = async () => {
    setBusy(true);
    setFailure();
    try {
      const place = { entity_type: form.where, channel_id: elsewhere() ? null : channelId(), entity_metadata: elsewhere() ? { location: form.location } : null };
      const edits = event ? changedFields(first, form) : form;
      const isMoved = "where" in edits || "location" in edits || (!elsewhere() && channelId() !== first.channel);
      const description = edits.description === undefined ? undefined : edits.description.trim() || null;
      const body = { name: edits.name, description, image: cover(), ...(isMoved && (!running || elsewhere()) && place), ...times() };
      await (event ? changeEvent(event, body) : createEvent(guildId, body));
      props.onSaved();
    } catch (error) {
      setFailure(error);
      setBusy(false);
    }
  };
  const rhythms: Rhythm[] = first.rhythm === "custom" ? ["custom", ...RHYTHMS] : [...RHYTHMS];
  return (
    <Dialog
      wide
      title={event ? events.edit : events.create}
      onClose={props.onClose}
      onSubmit={() => void save()}
      cancel
      actions={
        <Button type="submit" kind="primary" busy={busy()}>
          {event ? dialogs.save : text.action}
        </Button>
      }
    >
      <TextField autofocus required label={dialogs.name} placeholder={text.example} maxlength="100" value={form.name} error={fault("name")} onInput={(input) => set("name", input.currentTarget.value)} />
      {/* A running event keeps its channel, but an external location can still be corrected. */}
      <Show when={!running || elsewhere()}>
        <Show when={!running && places.length > 1}>
          <Choice label={text.where} value={String(form.where)} options={places.map((where) => [String(where), text.places[where]])} onChange={(where) => set("where", Number(where))} />
        </Show>
        <Show
          when={elsewhere()}
          fallback={<SelectField label={text.channel} value={channelId()} options={rooms(form.where).map((one) => [one.id, one.name ?? ""])} onChange={(input) => set("channel", input.currentTarget.value)} />}
        >
          <TextField required label={text.location} placeholder={text.locationExample} maxlength="100" value={form.location} error={fault("entity_metadata")} onInput={(input) => set("location", input.currentTarget.value)} />
        </Show>
      </Show>
      <StartField disabled={running} value={form.start} error={fault("scheduled_start")} onInput={moveStart} />
      <EndField required={elsewhere()} start={form.start} value={form.end} error={fault("scheduled_end")} onInput={(end) => set("end", end)} />
      <div class={`${pair.pair} ${styles.times}`}>
        <SelectField label={text.repeat} value={form.rhythm} options={rhythms.filter((one) => one === form.rhythm || canStartOn(one, new Date(form.start), zone)).map((one) => [one, describeRhythm(one, new Date(form.start), zone)])} error={fault("recurrence_rule")} onChange={(input) => set("rhythm", input.currentTarget.value as Rhythm)} />
        <Show when={form.rhythm !== "never" && form.rhythm !== "custom"}>
          <SeriesEndField start={form.start} value={form.until} onInput={(until) => set("until", until)} />
        </Show>
      </div>
      <Show when={event?.recurrence_rule}>
        <p class="soft small">{text.series}</p>
      </Show>
      <EditorField
        label={text.description}
        guildId={guildId}
        maxLength={1000}
        value={form.description}
        onChange={(value) => set("description", value)}
      />
      <Show when={shownCover()}>{(url) => <img class={styles.thumb} src={url()} alt="" />}</Show>
      <ImagePicker aspect={3} label={text.cover} longestPx={COVER_PX} present={!!shownCover()} onChoose={setCover}>
        {null}
      </ImagePicker>
      <Show when={failure() && !faults().some(([path]) => FIELDS.test(path))}>
        <p class="bad" role="alert">
          {reasonOf(failure())}
        </p>
      </Show>
    </Dialog>
  );
}
