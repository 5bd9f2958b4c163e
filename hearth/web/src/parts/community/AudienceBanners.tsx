// One banner for each audience that a channel has outside this server.
import { type JSX, Show } from "solid-js";
import type { Channel } from "../../core/api/types.ts";
import { bridgedChannel, publicChannel } from "../../store/guilds/channels.ts";
import { BridgeBanner } from "../imports/BridgeBanner.tsx";
import { PublicBanner } from "./archive/PublicBanner.tsx";

export default function AudienceBanners(props: { channel?: Channel }): JSX.Element {
  return (
    <>
      <Show when={publicChannel(props.channel)}>{(channel) => <PublicBanner channel={channel()} />}</Show>
      <Show when={bridgedChannel(props.channel)}>{(channel) => <BridgeBanner channel={channel()} />}</Show>
    </>
  );
}
