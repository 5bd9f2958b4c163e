// The voice channels that create rooms, and the dialog that sets one up.
import { createSignal, For, type JSX, Show } from "solid-js";
import { changeChannel, createChannel } from "../../../actions/guilds/guilds.ts";
import { type Channel, ChannelType, type Id } from "../../../core/api/types.ts";
import { dialogs } from "../../../i18n/dialogs.ts";
import { voiceRooms as text } from "../../../i18n/voiceRooms.ts";
import { categoryOptions } from "../../../parts/guilds/channels/categories.ts";
import { openDialog } from "../../../parts/shell/dialogs.ts";
import { channelName, channelTree, may, mayIn } from "../../../store/guilds/channels.ts";
import { guilds } from "../../../store/guilds/guilds.ts";
import { Button, IconButton } from "../../../ui/Button.tsx";
import { Dialog } from "../../../ui/Dialog.tsx";
import { SelectField, TextField } from "../../../ui/Field.tsx";
import rows from "../../../ui/Rows.module.css";
import { sending } from "../../../ui/sending.ts";
import { attempt } from "../../../ui/toast.tsx";
import { Section } from "./Section.tsx";

const voiceChannels = (guildId: Id): Channel[] =>
  channelTree(guildId).flatMap((branch) => branch.channels.filter((channel) => channel.type === ChannelType.VOICE));

export function VoiceRooms(props: { guildId: Id }): JSX.Element {
  const [isSettingUp, setSettingUp] = createSignal(false);
  const lobbies = () => voiceChannels(props.guildId).filter((channel) => channel.creates_rooms);
  const countRooms = (lobby: Channel) =>
    voiceChannels(props.guildId).filter((channel) => channel.temporary?.lobby_id === lobby.id).length;
  const canSetUp = () => mayIn(props.guildId, "MANAGE_CHANNELS");
  return (
    <Section
      icon="volume"
      title={text.title}
      about={text.about}
      action={
        <Button disabled={!canSetUp()} onClick={() => setSettingUp(true)}>
          {text.setUp}
        </Button>
      }
    >
      <Show when={!canSetUp()}>
        <p class="soft small">{text.needsPermission}</p>
      </Show>
      <Show when={lobbies().length}>
        <ul class={rows.rows}>
          <For each={lobbies()}>
            {(lobby) => (
              <li>
                <span class="grow">
                  <b class="cut">{channelName(lobby)}</b>
                  <span class="soft small">{text.open({ count: countRooms(lobby) })}</span>
                </span>
                <Show when={may(lobby, "MANAGE_CHANNELS")}>
                  <Button
                    kind="quiet"
                    aria-label={text.turnOffIn({ name: channelName(lobby) })}
                    onClick={() => void attempt(() => changeChannel(lobby.id, { creates_rooms: false }))}
                  >
                    {text.turnOff}
                  </Button>
                  <IconButton
                    icon="pencil"
                    size={18}
                    label={text.edit({ name: channelName(lobby) })}
                    onClick={() => openDialog({ kind: "edit", channelId: lobby.id })}
                  />
                </Show>
              </li>
            )}
          </For>
        </ul>
      </Show>
      <Show when={isSettingUp()}>
        <SetUp guildId={props.guildId} onClose={() => setSettingUp(false)} />
      </Show>
    </Section>
  );
}

function SetUp(props: { guildId: Id; onClose: () => void }): JSX.Element {
  const { guildId, onClose } = props;
  const [channelId, setChannelId] = createSignal("");
  const [name, setName] = createSignal<string>(text.defaultName);
  const [parentId, setParentId] = createSignal(voiceChannels(guildId)[0]?.parent_id ?? "");
  const candidates = () =>
    voiceChannels(guildId)
      .filter((channel) => !channel.creates_rooms && !channel.temporary && may(channel, "MANAGE_CHANNELS"))
      .filter((channel) => channel.id !== guilds[guildId]?.afk_channel_id)
      .map((channel): [string, string] => [channel.id, channelName(channel)]);
  const { busy, error, send } = sending(async () => {
    const form = { name: name().trim(), type: ChannelType.VOICE, parent_id: parentId() || undefined };
    if (channelId()) await changeChannel(channelId(), { creates_rooms: true });
    else await createChannel(guildId, { ...form, creates_rooms: true });
    onClose();
  });
  return (
    <Dialog
      title={text.setUpTitle}
      intro={text.lifetime}
      onClose={onClose}
      onSubmit={() => void send()}
      cancel
      actions={
        <Button type="submit" kind="primary" busy={busy()} disabled={!channelId() && !name().trim()}>
          {dialogs.save}
        </Button>
      }
    >
      <SelectField
        label={text.channel}
        hint={text.inherits}
        error={error()}
        options={[["", text.newChannel], ...candidates()]}
        value={channelId()}
        onChange={(event) => setChannelId(event.currentTarget.value)}
      />
      <Show when={!channelId()}>
        <TextField label={dialogs.name} maxlength="100" value={name()} onInput={(event) => setName(event.currentTarget.value)} />
        <SelectField
          label={dialogs.channel.category}
          options={categoryOptions(guildId, parentId())}
          value={parentId()}
          onChange={(event) => setParentId(event.currentTarget.value)}
        />
      </Show>
    </Dialog>
  );
}
