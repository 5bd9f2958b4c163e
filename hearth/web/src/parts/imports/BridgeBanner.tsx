// Tells writers that their messages also go to Discord, and lets them opt out.
import { createMemo, createSignal, type JSX } from "solid-js";
import { getBridgeConsent, setBridgeConsent } from "../../actions/imports/bridge.ts";
import type { Channel } from "../../core/api/types.ts";
import { bridge as text } from "../../i18n/bridge.ts";
import { composer } from "../../i18n/composer.ts";
import { consentVersion } from "../../store/community/archive.ts";
import { signedName } from "../../store/guilds/channels.ts";
import { Switch } from "../../ui/Field.tsx";
import { loaded } from "../../ui/loaded.ts";
import { createResource } from "../../ui/loading/resource.ts";
import { attempt } from "../../ui/toast.tsx";
import { AudienceBanner } from "../community/AudienceBanner.tsx";

export function BridgeBanner(props: { channel: Channel }): JSX.Element {
  const guildId = createMemo(() => props.channel.guild_id ?? "");
  const [consent, { mutate }] = createResource(
    () => `${guildId()}/${consentVersion()}`,
    () => getBridgeConsent(guildId()),
  );
  // Only the server's answer may promise that messages stay here.
  const isEnabled = () => loaded(consent)?.enabled ?? true;
  const [unsaved, setUnsaved] = createSignal<boolean>();
  const save = async (enabled: boolean) => {
    setUnsaved(enabled);
    if (await attempt(() => setBridgeConsent(guildId(), enabled))) mutate({ enabled });
    setUnsaved();
  };
  const notice = () =>
    (isEnabled() ? composer.audience.discord : text.optedOut)({ channel: <bdi>{signedName(props.channel)}</bdi> });
  return (
    <AudienceBanner icon="link" notice={notice()}>
      <Switch label={text.consent} hint={text.consentHint} checked={unsaved() ?? isEnabled()} onChange={(on) => void save(on)} />
    </AudienceBanner>
  );
}
