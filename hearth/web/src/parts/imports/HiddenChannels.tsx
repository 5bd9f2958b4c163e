// A notice about channels that members can't see, and the question that opens chosen ones.
import { createSignal, type JSX, Show } from "solid-js";
import { deleteOverwrite, setOverwrite } from "../../actions/guilds/guilds.ts";
import { P } from "../../core/guilds/permissions.ts";
import type { Channel, Id } from "../../core/api/types.ts";
import { hiddenChannels as text } from "../../i18n/hiddenChannels.ts";
import { channelTree, isRestricted, signedName } from "../../store/guilds/channels.ts";
import { Button } from "../../ui/Button.tsx";
import { Switch } from "../../ui/Field.tsx";
import { say } from "../../ui/toast.tsx";
import { GradualFor } from "../../ui/Gradual.tsx";
import { confirm } from "../shell/dialogs.ts";
import styles from "./claims.module.css";

const channelsIn = (guildId: Id): Channel[] => channelTree(guildId).flatMap((branch) => branch.channels);
const ruleOf = (channel: Channel) => channel.permission_overwrites?.find((one) => one.id === channel.guild_id);
const isHidden = (channel: Channel): boolean => (BigInt(ruleOf(channel)?.deny ?? 0) & P.VIEW_CHANNEL) !== 0n;

/** Return the channels that a rule hides from @everyone. */
export const hiddenIn = (guildId: Id): Channel[] => channelsIn(guildId).filter(isHidden);

/** Return whether a member without roles sees no channel. */
export const allHidden = (guildId: Id): boolean => channelsIn(guildId).every(isRestricted);

async function reveal(guildId: Id, channel: Channel): Promise<void> {
  const rule = ruleOf(channel);
  if (!rule || !isHidden(channel)) return;
  const [allow, deny] = [BigInt(rule.allow), BigInt(rule.deny) & ~P.VIEW_CHANNEL];
  await (allow || deny ? setOverwrite(channel.id, guildId, 0, allow, deny) : deleteOverwrite(channel.id, guildId));
}

/** Open channels. A category takes its synced channels along, so it opens only once all of them are open. */
async function open(guildId: Id, chosen: Channel[]): Promise<void> {
  for (const channel of chosen) await reveal(guildId, channel);
  for (const { category, channels } of channelTree(guildId)) {
    if (category && chosen.some((one) => one.parent_id === category.id) && !channels.some(isHidden)) await reveal(guildId, category);
  }
}

export function HiddenChannels(props: { guildId: Id; hidden: Channel[] }): JSX.Element {
  const choose = () => {
    const { guildId, hidden } = props;
    const [chosen, setChosen] = createSignal<Channel[]>([]);
    confirm({
      title: text.title,
      text: text.intro,
      action: text.open,
      harmless: true,
      details: () => (
        <div class={styles.ways}>
          <Show when={hidden.length > 1}>
            <Switch label={text.all} checked={chosen().length === hidden.length} onChange={(on) => setChosen(on ? hidden : [])} />
          </Show>
          <GradualFor each={hidden}>{(one) => <Switch label={signedName(one)} checked={chosen().includes(one)} onChange={(on) => setChosen((was) => (on ? [...was, one] : was.filter((each) => each !== one)))} />}</GradualFor>
        </div>
      ),
      run: async () => {
        if (!chosen().length) throw new Error(text.chooseFirst);
        await open(guildId, chosen());
        say(text.opened({ count: chosen().length }));
      },
    });
  };
  return (
    <Show when={props.hidden.length}>
      <div class={styles.hidden} role="note">
        <p>{allHidden(props.guildId) ? text.none : text.some({ count: props.hidden.length })}</p>
        <Button kind={allHidden(props.guildId) ? "primary" : "plain"} onClick={choose}>
          {text.choose}
        </Button>
      </div>
    </Show>
  );
}
