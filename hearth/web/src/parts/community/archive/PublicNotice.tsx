// Tells writers that their channel is on the web or on Discord. The controls for that load later.
import { type JSX, Show, Suspense } from "solid-js";
import type { Channel } from "../../../core/api/types.ts";
import { composer } from "../../../i18n/composer.ts";
import { bridgedChannel, publicChannel, signedName } from "../../../store/guilds/channels.ts";
import { lazy } from "../../../ui/loading/lazy.ts";

const AudienceBanners = lazy(() => import("../AudienceBanners.tsx"));

export function PublicNotice(props: { channel?: Channel }): JSX.Element {
  // Sending implies consent, so the notice must not depend on a download.
  const plain = (channel: Channel | undefined, audience: "web" | "discord") =>
    channel && (
      <p role="note" class="soft small">
        {composer.audience[audience]({ channel: <bdi>{signedName(channel)}</bdi> })}
      </p>
    );
  return (
    <Show when={publicChannel(props.channel) ?? bridgedChannel(props.channel)}>
      <Suspense fallback={[plain(publicChannel(props.channel), "web"), plain(bridgedChannel(props.channel), "discord")]}>
        <AudienceBanners channel={props.channel} />
      </Suspense>
    </Show>
  );
}
