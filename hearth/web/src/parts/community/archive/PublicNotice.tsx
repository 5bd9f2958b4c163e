// Loads the notice for writers if their channel is on the web.
import { type JSX, Show } from "solid-js";
import type { Channel } from "../../../core/api/types.ts";
import { publicChannel } from "../../../store/guilds/channels.ts";
import { later } from "../../bots/AnswerHosts.tsx";

const PublicBanner = later(() => import("./PublicBanner.tsx"));

export function PublicNotice(props: { channel?: Channel }): JSX.Element {
  return <Show when={publicChannel(props.channel)}>{(channel) => <PublicBanner channel={channel()} />}</Show>;
}
