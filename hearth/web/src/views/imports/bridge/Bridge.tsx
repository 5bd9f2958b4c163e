// The page on which an owner runs a move from Discord: arrivals, channels, and the end.
import { createComputed, type JSX, onCleanup, Show } from "solid-js";
import { createStore, reconcile } from "solid-js/store";
import { getBridge } from "../../../actions/imports/bridge.ts";
import type { BridgeChannelObject, BridgeObject } from "../../../core/api/schema.ts";
import type { Id } from "../../../core/api/types.ts";
import { bridge as text } from "../../../i18n/bridge.ts";
import { claims } from "../../../i18n/claims.ts";
import { settings } from "../../../i18n/settings.ts";
import styles from "../../../parts/imports/claims.module.css";
import { channelTree } from "../../../store/guilds/channels.ts";
import { guilds } from "../../../store/guilds/guilds.ts";
import { myId } from "../../../store/users/session.ts";
import { Button } from "../../../ui/Button.tsx";
import { navigate } from "../../../ui/router.ts";
import { GradualFor } from "../../../ui/Gradual.tsx";
import { Buttons, createLoad, Loaded } from "../../console/pieces.tsx";
import page from "../../settings/Settings.module.css";
import { Bar, Losses, Note, Problem } from "../pieces.tsx";
import { ChannelRow } from "./ChannelRow.tsx";
import { Finish } from "./Finish.tsx";

const POLL_INTERVAL_MS = 2500;

const statuses: Partial<Record<string, string>> = text.status;

export default function Bridge(props: { guildId: Id }): JSX.Element {
  const call = createLoad(() => props.guildId, getBridge);
  const timer = setInterval(() => {
    if (!document.hidden && !call.loading()) void call.reload();
  }, POLL_INTERVAL_MS);
  onCleanup(() => clearInterval(timer));
  const isOwner = () => guilds[props.guildId]?.owner_id === myId();
  const isIn = (...states: string[]) => states.some((state) => state === call.value()?.state);
  return (
    <div class={page.section}>
      <div>
        <h1>{settings.communityTabs.bridge}</h1>
        <p class="soft">
          {text.intro} {!isOwner() && text.ownerOnly}
        </p>
      </div>
      <Loaded call={call}>
        {(bridge) => (
          <>
            <Show when={statuses[bridge().state]}>
              {(status) => (
                <p class={styles.card} role="status">
                  {status()}
                </p>
              )}
            </Show>
            <Show when={!bridge().gaps.some((gap) => gap.reason === bridge().problem?.reason) && bridge().problem}>
              {(problem) => <Problem of={problem()} />}
            </Show>
            <Show when={bridge().gaps.length}>
              <section class={styles.stack}>
                <h2>{text.gaps}</h2>
                <Losses losses={bridge().gaps} />
              </section>
            </Show>
            <Show when={!bridge().connected && isIn("running") && bridge().channels.some(({ state }) => state === "live")}>
              <Note>{text.disconnected}</Note>
            </Show>
            <Show when={!isIn("unavailable")}>
              <Arrivals guildId={props.guildId} bridge={bridge()} />
            </Show>
            <Show when={isIn("ready", "running", "stopped", "finish_failed")}>
              <Channels guildId={props.guildId} bridge={bridge()} canEdit={isOwner()} onChange={call.reload} />
            </Show>
            <Show when={isOwner() && isIn("running", "stopped", "finishing", "finish_failed")}>
              <Finish guildId={props.guildId} bridge={bridge()} onChange={call.reload} />
            </Show>
          </>
        )}
      </Loaded>
    </div>
  );
}

function Arrivals(props: { guildId: Id; bridge: BridgeObject }): JSX.Element {
  const summary = () => text.arrived({ arrived: props.bridge.arrived_members, active: props.bridge.active_members });
  const percent = () => Math.round((100 * props.bridge.arrived_members) / (props.bridge.active_members || 1));
  return (
    <section class={styles.stack}>
      <div>
        <h2>{summary()}</h2>
        <p class="soft">{text.arrivedHint}</p>
      </div>
      <Bar label={summary()} percent={percent()} />
      <Buttons>
        <Button icon="mail" onClick={() => navigate(`/settings/guild/${props.guildId}/imported`)}>
          {claims.invitation.title}
        </Button>
      </Buttons>
    </section>
  );
}

function Channels(props: { guildId: Id; bridge: BridgeObject; canEdit: boolean; onChange: () => Promise<void> }): JSX.Element {
  // Rows must outlive a poll, or their buttons would lose the focus.
  const [rows, setRows] = createStore<BridgeChannelObject[]>([]);
  createComputed(() => {
    const order = channelTree(props.guildId).flatMap((branch) => branch.channels.map(({ id }) => id));
    setRows(reconcile(props.bridge.channels.toSorted((a, b) => order.indexOf(a.id) - order.indexOf(b.id))));
  });
  return (
    <section class={styles.stack}>
      <h2>{text.channels}</h2>
      <Show
        when={
          rows.some((row) => row.missing_permissions.length || row.reason === "missing_permissions") && props.bridge.invite_url
        }
      >
        {(url) => (
          <Note>
            <a href={url()} target="_blank" rel="noopener noreferrer">
              {text.grant}
            </a>
            <span class="soft small">{text.grantHint}</span>
          </Note>
        )}
      </Show>
      <ul>
        <GradualFor each={rows}>
          {(row) => <ChannelRow channel={row} canEdit={props.canEdit} onChange={props.onChange} />}
        </GradualFor>
      </ul>
    </section>
  );
}
