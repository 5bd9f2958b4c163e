// Tells writers that a channel is on the web, and lets them opt out.
import { type JSX, Show } from "solid-js";
import type { Channel } from "../../../core/api/types.ts";
import { archive as text } from "../../../i18n/archive.ts";
import { composer } from "../../../i18n/composer.ts";
import { signedName } from "../../../store/guilds/channels.ts";
import { AudienceBanner } from "../AudienceBanner.tsx";
import { ConsentField, createConsents } from "./Consent.tsx";

export function PublicBanner(props: { channel: Channel }): JSX.Element {
  const consents = createConsents();
  const consent = () => consents().find((item) => item.guild_id === props.channel.guild_id);
  const link = () => (
    <a href={`/archive/${props.channel.id}`} target="_blank" rel="noopener">
      <bdi>{signedName(props.channel)}</bdi>
    </a>
  );
  return (
    <AudienceBanner
      icon="globe"
      notice={(consent()?.choice === "none" ? text.optedOut : composer.audience.web)({ channel: link() })}
    >
      <Show when={consent()}>{(current) => <ConsentField label={text.choice} consent={current()} />}</Show>
      <p class="soft small">{text.choiceHint}</p>
    </AudienceBanner>
  );
}
