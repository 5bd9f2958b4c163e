// Settings of a community: whether it is listed in Discover, and how it looks there.
import { type JSX, Show } from "solid-js";
import { Loaded } from "../../../ui/loading/Loaded.tsx";
import { createResource } from "../../../ui/loading/resource.ts";
import { isListed, setListed } from "../../../actions/community/outside.ts";
import { addFieldWords } from "../../../core/api/refusals.ts";
import type { Id } from "../../../core/api/types.ts";
import { outside } from "../../../i18n/discovery.ts";
import { settings } from "../../../i18n/settings.ts";
import { mayIn } from "../../../store/guilds/channels.ts";
import { guilds } from "../../../store/guilds/guilds.ts";
import { Switch } from "../../../ui/Field.tsx";
import { attempt } from "../../../ui/toast.tsx";
import page from "../../settings/Settings.module.css";
import { ListedCard } from "./ListedCard.tsx";
import styles from "./outside.module.css";

const text = outside.listing;
addFieldWords({ DISCOVERY_DISABLED: text.off });

export default function Listing(props: { guildId: Id }): JSX.Element {
  const [listed, { mutate }] = createResource(() => props.guildId, isListed);
  const can = () => mayIn(props.guildId, "ADMINISTRATOR");
  const change = async (on: boolean) => {
    mutate(on);
    if (!(await attempt(() => setListed(props.guildId, on)))) mutate(!on);
  };
  return (
    <div class={page.section}>
      <h1>{settings.communityTabs.discovery}</h1>
      <Loaded of={listed}>
        {(isOn) => <Switch label={text.label} hint={can() ? text.hint : text.administrators} checked={isOn()} disabled={!can()} onChange={(on) => void change(on)} />}
      </Loaded>
      <Show when={guilds[props.guildId]}>
        {(guild) => (
          <section class={styles.preview}>
            <h2>{outside.preview}</h2>
            <ListedCard guild={{ ...guild(), banner: null, approximate_member_count: guild().member_count, approximate_presence_count: 0 }} />
            <p class="soft small">{text.describe}</p>
          </section>
        )}
      </Show>
    </div>
  );
}
