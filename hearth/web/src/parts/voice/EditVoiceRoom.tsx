// The settings of a voice room: its name, its user limit, its lock and its guests.
import { createEffect, createSignal, For, type JSX, Show } from "solid-js";
import { changeVoiceRoom } from "../../actions/voice/voiceRooms.ts";
import type { Id } from "../../core/api/types.ts";
import { channelSettings } from "../../i18n/channelSettings.ts";
import { dialogs } from "../../i18n/dialogs.ts";
import { shell } from "../../i18n/shell.ts";
import { voiceRooms as text } from "../../i18n/voiceRooms.ts";
import { channels, may } from "../../store/guilds/channels.ts";
import { nameIn } from "../../store/guilds/guilds.ts";
import { voicesIn } from "../../store/voice/voice.ts";
import { Button, IconButton } from "../../ui/Button.tsx";
import { Dialog } from "../../ui/Dialog.tsx";
import { Switch, TextField } from "../../ui/Field.tsx";
import { sending } from "../../ui/sending.ts";
import { MemberField } from "../guilds/MemberField.tsx";
import { Face } from "../users/Face.tsx";
import styles from "./EditVoiceRoom.module.css";

export default function EditVoiceRoom(props: { channelId: Id; onClose: () => void }): JSX.Element {
  const { channelId, onClose } = props;
  const channel = () => channels[channelId];
  const guildId = channel()?.guild_id ?? "";
  // A field stays undefined until it is edited, so that saving keeps what others have changed.
  const [name, setName] = createSignal<string>();
  const [limit, setLimit] = createSignal<string>();
  const [locked, setLocked] = createSignal<boolean>();
  const [editedGuests, setGuests] = createSignal<Id[]>();
  const isLocked = () => locked() ?? channel()?.temporary?.locked ?? false;
  const isCreator = (id: Id) => id === channel()?.temporary?.creator_id;
  const isModerated = (field: string) =>
    Boolean(channel()?.temporary?.moderated_fields.includes(field)) && !may(channel(), "MANAGE_CHANNELS");
  const hintFor = (field: string) => (isModerated(field) ? text.moderated : undefined);
  /** Those whom a new lock lets in. */
  const callers = () => {
    const current = channel();
    return current && !current.temporary?.locked ? voicesIn(current).map((state) => state.user_id) : [];
  };
  const chosenGuests = () => editedGuests() ?? channel()?.temporary?.guest_ids ?? [];
  const guests = () => [...new Set([...callers(), ...chosenGuests()])].filter((id) => !isCreator(id));
  const { busy, error, send } = sending(async () => {
    const userLimit = limit() === undefined ? undefined : Number(limit());
    // Locking again would let in the callers who were just removed from the list.
    const lock = locked() === channel()?.temporary?.locked ? undefined : locked();
    const change = { name: name()?.trim(), user_limit: userLimit, locked: lock, guest_ids: editedGuests() };
    await changeVoiceRoom(channelId, change);
    onClose();
  });
  createEffect(() => {
    if (!channel()) onClose();
  });
  return (
    <Show when={channel()}>
      {(room) => (
        <Dialog
          title={shell.channels.roomSettings}
          intro={text.lifetime}
          onClose={onClose}
          onSubmit={() => void send()}
          cancel
          actions={
            <Button type="submit" kind="primary" busy={busy()} disabled={name()?.trim() === ""}>
              {dialogs.save}
            </Button>
          }
        >
          <TextField
            label={dialogs.name}
            maxlength="100"
            hint={hintFor("name")}
            disabled={isModerated("name")}
            error={error()}
            value={name() ?? room().name ?? ""}
            onInput={(event) => setName(event.currentTarget.value)}
          />
          <TextField
            type="number"
            label={channelSettings.userLimit}
            placeholder={channelSettings.noLimit}
            hint={hintFor("user_limit")}
            disabled={isModerated("user_limit")}
            min="0"
            max="10000"
            value={limit() ?? (room().user_limit || "")}
            onInput={(event) => setLimit(event.currentTarget.value)}
          />
          <Switch
            label={text.lock}
            hint={hintFor("locked") ?? text.lockHint}
            disabled={isModerated("locked")}
            checked={isLocked()}
            onChange={setLocked}
          />
          <Show when={isLocked() && !isModerated("locked")}>
            <MemberField
              label={text.addGuest}
              guildId={guildId}
              eligible={(id) => !isCreator(id) && !guests().includes(id)}
              onChoose={(id) => setGuests([...guests(), id])}
            />
            <Show when={guests().length}>
              <ul class={styles.guests} aria-label={text.guests}>
                <For each={guests()}>
                  {(id) => (
                    <li>
                      <Face id={id} guildId={guildId} size={24} />
                      <span class="cut grow">{nameIn(guildId, id)}</span>
                      <Show when={!callers().includes(id)}>
                        <IconButton
                          icon="close"
                          size={18}
                          label={text.removeGuest({ name: nameIn(guildId, id) })}
                          onClick={() => setGuests(guests().filter((other) => other !== id))}
                        />
                      </Show>
                    </li>
                  )}
                </For>
              </ul>
            </Show>
          </Show>
        </Dialog>
      )}
    </Show>
  );
}
