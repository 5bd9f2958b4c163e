// Keeps the open channel's retention rules current, and shows them if there are any.
import { createEffect, createMemo, type JSX, onCleanup, Show, Suspense } from "solid-js";
import { lazy } from "../../../ui/loading/lazy.ts";
import { loadChannelRules } from "../../../actions/moderation/retention/rules.ts";
import type { Id } from "../../../core/api/types.ts";
import { channels } from "../../../store/guilds/channels.ts";
import { channelRules, pendingDeletions, ruleEdits, updateCounts } from "../../../store/moderation/retention/rules.ts";

const RetentionBanner = lazy(() => import("./RetentionBanner.tsx"));

/** Messages load first, and skipping through channels costs no requests. */
const DELAY_MS = 500;
/** The server's rule changes without an event. This is well within its grace period. */
const REFRESH_MS = 3_600_000;

export function RetentionNotice(props: { channelId: Id }): JSX.Element {
  const rules = createMemo(() => channelRules[props.channelId]?.filter((rule) => rule.message_days || rule.file_days) ?? []);
  const pending = () => {
    const found = pendingDeletions[channels[props.channelId]?.guild_id ?? ""];
    return found && (found.messages || found.files || found.audit_log_entries || found.partial) ? found : undefined;
  };
  const updates = createMemo(() => {
    const channel = channels[props.channelId];
    return [props.channelId, channel?.parent_id, channel?.guild_id].map((id) => id && updateCounts[id]).join();
  });
  createEffect(() => {
    const id = props.channelId;
    ruleEdits();
    updates();
    const refresh = () => {
      void loadChannelRules(id, channels[id]?.guild_id);
      timer = setTimeout(refresh, REFRESH_MS);
    };
    let timer = setTimeout(refresh, DELAY_MS);
    onCleanup(() => clearTimeout(timer));
  });
  return (
    <Show when={rules().length || pending()}>
      <Suspense>
        <RetentionBanner rules={rules()} pending={pending()} />
      </Suspense>
    </Show>
  );
}
