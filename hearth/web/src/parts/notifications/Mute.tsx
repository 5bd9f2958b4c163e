// The menu with the times for which a channel or community can be muted.
import type { JSX } from "solid-js";
import { mute } from "../../actions/notifications/mutes.ts";
import { MUTES } from "../../core/notifications/mutes.ts";
import type { Id } from "../../core/api/types.ts";
import { dialogs } from "../../i18n/dialogs.ts";
import { Menu, type Spot } from "../../ui/Menu.tsx";
import { attempt } from "../../ui/toast.tsx";

const text = dialogs.notify;

export function Mute(props: { at: Spot; guildId?: Id; channelId?: Id; onClose: () => void }): JSX.Element {
  const { guildId, channelId } = props;
  const items = MUTES.map((one) => ({ text: text.ends[one], run: () => void attempt(() => mute(guildId, channelId, one)) }));
  return <Menu label={text.muteFor} at={props.at} items={items} onClose={props.onClose} />;
}
