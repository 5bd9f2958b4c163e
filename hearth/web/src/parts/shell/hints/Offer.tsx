// Keeps an offer in the channel where it first appeared, so that ignoring it is an answer too.
import { createEffect, createSignal, type JSX, Show } from "solid-js";
import { isThread } from "../../../core/threads/threads.ts";
import { channels } from "../../../store/guilds/channels.ts";
import { pane, place } from "../../../store/shell/place.ts";
import { own } from "../../../store/voice/voice.ts";
import { narrow } from "../../../ui/media.ts";
import { BannerSlot } from "../Banners.tsx";
import styles from "./Hints.module.css";

const [offeredIn, setOfferedIn] = createSignal<string>();

const channelId = (): string => place().channel ?? "";

/** Threads have a bar of controls under the header, and so do calls on a phone. */
const hasBar = (): boolean => isThread(channels[channelId()]) || (narrow() && own.phase !== "none");

function Shown(props: { children: JSX.Element }): JSX.Element {
  // Nobody has seen an offer that a phone's lists cover.
  createEffect(() => pane() === "none" && setOfferedIn((id) => id ?? place().channel ?? undefined));
  return <div class={styles.offer}>{props.children}</div>;
}

export function Offer(props: { children: JSX.Element }): JSX.Element {
  return (
    <Show when={!hasBar() && (offeredIn() ?? channelId()) === channelId()}>
      <BannerSlot kind="offer">
        <Shown>{props.children}</Shown>
      </BannerSlot>
    </Show>
  );
}
