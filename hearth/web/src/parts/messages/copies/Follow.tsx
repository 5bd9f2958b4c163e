// Asks for the channel that is to follow an announcement channel.
import { createSignal, type JSX, Show } from "solid-js";
import { followChannel } from "../../../actions/messages/copies.ts";
import { ChannelType, type Id } from "../../../core/api/types.ts";
import { copies } from "../../../i18n/copies.ts";
import { channels, channelTree, may } from "../../../store/guilds/channels.ts";
import { guildList } from "../../../store/guilds/guilds.ts";
import { Button } from "../../../ui/Button.tsx";
import { Dialog } from "../../../ui/Dialog.tsx";
import { SelectField } from "../../../ui/Field.tsx";
import { sending } from "../../../ui/sending.ts";
import { say } from "../../../ui/toast.tsx";
import { placeOf } from "../../webhooks/pieces.tsx";

const text = copies.follow;

const TARGETS: number[] = [ChannelType.TEXT, ChannelType.ANNOUNCEMENT];

export function Follow(props: { channelId: Id; onClose: () => void }): JSX.Element {
  const targetsIn = (guildId: Id) =>
    channelTree(guildId)
      .flatMap((branch) => branch.channels)
      .filter((one) => TARGETS.includes(one.type) && one.id !== props.channelId && may(one, "MANAGE_WEBHOOKS"));
  const communities = guildList().filter((one) => targetsIn(one.id).length);
  const first = communities.find((one) => one.id !== channels[props.channelId]?.guild_id) ?? communities[0];
  const [guildId, setGuildId] = createSignal(first?.id ?? "");
  const [picked, setPicked] = createSignal("");
  const target = () => (targetsIn(guildId()).find((one) => one.id === picked()) ?? targetsIn(guildId())[0])?.id ?? "";
  const form = sending(async () => {
    await followChannel(props.channelId, target());
    say(text.done({ channel: placeOf(target()) }));
    props.onClose();
  });
  return (
    <Dialog
      title={text.title({ channel: placeOf(props.channelId) })}
      intro={text.intro}
      cancel
      onClose={props.onClose}
      onSubmit={() => void form.send()}
      actions={
        <Button type="submit" kind="primary" busy={form.busy()} disabled={!target()}>
          {text.action}
        </Button>
      }
    >
      <Show when={first} fallback={<p>{text.nowhere}</p>}>
        <SelectField label={text.community} options={communities.map((one) => [one.id, one.name])} value={guildId()} onChange={(event) => setGuildId(event.currentTarget.value)} />
        <SelectField label={text.channel} options={targetsIn(guildId()).map((one) => [one.id, placeOf(one.id)])} value={target()} onChange={(event) => setPicked(event.currentTarget.value)} />
      </Show>
      <Show when={form.error()}>
        <p class="bad" role="alert">
          {form.error()}
        </p>
      </Show>
    </Dialog>
  );
}
