// A channel of the bridge: its state, its lag, and what the owner can do about it.
import { createSignal, createUniqueId, type JSX, Show } from "solid-js";
import { setChannelBridge } from "../../../actions/imports/bridge.ts";
import type { BridgeChannelObject } from "../../../core/api/schema.ts";
import { roughly } from "../../../core/imports/imports.ts";
import { bridge as text } from "../../../i18n/bridge.ts";
import { language } from "../../../i18n/index.ts";
import { permissions } from "../../../i18n/permissions.ts";
import { titleIcon } from "../../../parts/guilds/channels/ChannelTree.tsx";
import { confirm } from "../../../parts/shell/dialogs.ts";
import { channels } from "../../../store/guilds/channels.ts";
import { Button } from "../../../ui/Button.tsx";
import { Switch } from "../../../ui/Field.tsx";
import { Icon } from "../../../ui/Icon.tsx";
import { Buttons, Tag } from "../../console/pieces.tsx";
import styles from "./ChannelRow.module.css";

const states: Partial<Record<string, string>> = text.states;
const reasons: Partial<Record<string, string>> = text.reasons;
const permissionNames: Partial<Record<string, string>> = permissions.names;

const OUTDATED_REASONS = new Set(["moved", "restored", "unknown_posts"]);

const explain = (reason: string): string | undefined =>
  reasons[reason] ?? (reason && reason !== "missing_permissions" ? text.failing({ reason }) : undefined);

function formatLag(lagMs: number): string {
  if (lagMs >= 60_000) return roughly(lagMs / 1000);
  return (Math.ceil(lagMs / 100) / 10).toLocaleString(language, { style: "unit", unit: "second" });
}

export function ChannelRow(props: {
  channel: BridgeChannelObject;
  canEdit: boolean;
  onChange: () => Promise<void>;
}): JSX.Element {
  const nameId = createUniqueId();
  const state = () => (props.channel.state === "finished" ? "off" : props.channel.state);
  const stored = () => channels[props.channel.id];
  const isPicked = () => state() !== "one_way" && state() !== "off";
  const missing = () => props.channel.missing_permissions.map((name) => permissionNames[name] ?? name).join(", ");
  const describeUndeleted = (count: number) =>
    OUTDATED_REASONS.has(props.channel.reason ?? "") ? text.heldDeletions({ count }) : text.undeleted({ count });
  const confirmChange = (enabled: boolean) => {
    const { channel, onChange } = props;
    const [delivers, setDelivers] = createSignal(true);
    const choice = () => <Switch label={text.deliver} hint={text.deliverHint} checked={delivers()} onChange={setDelivers} />;
    const connectTitle = state() === "paused" ? text.resumeTitle : text.connectTitle;
    confirm({
      title: (enabled ? connectTitle : text.disconnectTitle)({ channel: `#${channel.name}` }),
      text: enabled ? text.connectText : text.disconnectEffect,
      details: enabled && channel.has_backlog ? choice : undefined,
      action: enabled ? (state() === "paused" ? text.resume : text.connect) : text.disconnect,
      harmless: enabled,
      run: () => setChannelBridge(channel.id, enabled, !delivers()).then(onChange),
    });
  };
  return (
    <li class={styles.row}>
      <div>
        <p id={nameId} class={styles.name}>
          <Show when={stored()}>{(channel) => <Icon name={titleIcon(channel())} size={16} />}</Show>
          <span>
            <b>
              <bdi>{props.channel.name}</bdi>
            </b>{" "}
            <bdi class="soft small">{channels[stored()?.parent_id ?? ""]?.name}</bdi>
          </span>
        </p>
        <p class={`soft small ${styles.facts}`}>
          <Tag tone={props.channel.reason ? "warn" : state() === "live" ? "ok" : undefined}>{states[state()]}</Tag>
          <Show when={state() === "live" && props.channel.lag_ms}>
            {(lagMs) => <span>{text.lag({ time: formatLag(lagMs()) })}</span>}
          </Show>
          <Show when={props.channel.queued}>{(count) => <span>{text.queued({ count: count() })}</span>}</Show>
        </p>
      </div>
      <Show when={props.canEdit}>
        <Buttons>
          <Show when={state() === "paused" && props.channel.reason !== "channel_deleted"}>
            <Button kind="primary" aria-describedby={nameId} onClick={() => confirmChange(true)}>
              {text.resume}
            </Button>
          </Show>
          <Button aria-describedby={nameId} onClick={() => confirmChange(!isPicked())}>
            {isPicked() ? text.disconnect : text.connect}
          </Button>
        </Buttons>
      </Show>
      <Show when={explain(props.channel.reason ?? "")}>{(reason) => <p class="small">{reason()}</p>}</Show>
      <Show when={props.channel.one_sided.join(", ")}>{(names) => <p class="small">{text.oneSided({ names: names() })}</p>}</Show>
      <Show when={props.channel.undeleted}>{(count) => <p class="small">{describeUndeleted(count())}</p>}</Show>
      <Show when={missing()}>
        <p class="small">{text.missing({ permissions: missing() })}</p>
      </Show>
    </li>
  );
}
