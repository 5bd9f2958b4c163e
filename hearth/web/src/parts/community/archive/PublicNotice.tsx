// Loads the notice for writers if their channel is on the web or on Discord.
import { type JSX, Show } from "solid-js";
import type { Channel } from "../../../core/api/types.ts";
import { bridgedChannel, publicChannel } from "../../../store/guilds/channels.ts";
import { later } from "../../bots/AnswerHosts.tsx";

const AudienceBanners = later(() => import("../AudienceBanners.tsx"));

export function PublicNotice(props: { channel?: Channel }): JSX.Element {
  return (
    <Show when={publicChannel(props.channel) ?? bridgedChannel(props.channel)}>
      <AudienceBanners channel={props.channel} />
    </Show>
  );
}
