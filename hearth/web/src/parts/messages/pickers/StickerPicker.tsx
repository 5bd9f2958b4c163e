// The stickers that a person can send in a channel. Names, descriptions and tags find them.
import { createMemo, createSignal, type JSX } from "solid-js";
import { listStickerPacks, type StickerPack } from "../../../actions/messages/stickers.ts";
import { stickerUrl } from "../../../core/api/cdn.ts";
import type { Channel, StickerItem } from "../../../core/api/types.ts";
import { composer } from "../../../i18n/composer.ts";
import { pickers } from "../../../i18n/pickers.ts";
import { stickerGuilds } from "../../../store/guilds/channels.ts";
import { hasStickerPacks } from "../../../store/guilds/guilds.ts";
import { IconButton } from "../../../ui/Button.tsx";
import { type Group, Picker } from "./Picker.tsx";
import { createResource } from "../../../ui/loading/resource.ts";

export function StickerPicker(props: {
  channel: Channel;
  choose: (sticker: StickerItem) => void;
  /** Called instead of `choose` if the person wants to send the sticker later. */
  plan: (sticker: StickerItem) => void;
  onClose: () => void;
}): JSX.Element {
  const [later, setLater] = createSignal(false);
  const [packs, setPacks] = createSignal<StickerPack[]>([]);
  if (hasStickerPacks()) createResource(async () => setPacks(await listStickerPacks()));
  const groups = createMemo(() => {
    const own = stickerGuilds(props.channel).map(({ id, name, stickers }) => ({ id, name, stickers: stickers.filter((one) => one.available) }));
    const others = packs().filter((pack) => pack.stickers.length && !own.some((one) => one.id === pack.id));
    return [...own, ...others].map((from: StickerPack): Group => [
      from.id === props.channel.guild_id ? pickers.thisCommunity : from.name,
      from.stickers.map(({ id, name, format_type, description, tags }) => ({
        label: description ? `${name}: ${description}` : name,
        words: `${name} ${description ?? ""} ${tags}`.toLowerCase(),
        picture: stickerUrl({ id, format_type }),
        choose: () => (later() ? props.plan : props.choose)({ id, name, format_type }),
      })),
    ]);
  });
  return (
    <Picker
      find={pickers.stickers.find}
      nothing={pickers.stickers.none}
      columns={4}
      rowPx={96}
      beside={<IconButton icon="clock" label={composer.later} pressed={later()} onClick={() => setLater(!later())} />}
      groups={groups()}
      onClose={props.onClose}
    />
  );
}
