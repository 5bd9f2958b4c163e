// Tells a member what they lack for the verification level, and the owner which checks are skipped.
import { createEffect, createMemo, For, type JSX, onCleanup, Show } from "solid-js";
import { createBackgroundResource } from "../../../ui/loading/resource.ts";
import { getVerification } from "../../../actions/moderation/verification.ts";
import type { Guild } from "../../../core/api/types.ts";
import { verification as text } from "../../../i18n/verification.ts";
import { memberOf } from "../../../store/guilds/guilds.ts";
import { remembered } from "../../../store/shell/kept.ts";
import { myId, session } from "../../../store/users/session.ts";
import { setUnmet, unmet } from "../../../store/moderation/verification.ts";
import { loaded } from "../../../ui/loaded.ts";
import { navigate } from "../../../ui/router.ts";
import { Banner } from "./Banner.tsx";

const [dismissed, setDismissed] = remembered<string[]>("skippedChecks", []);

export default function VerificationNotice(props: { guild: Guild }): JSX.Element {
  const guildId = props.guild.id;
  const inputs = createMemo(() => {
    const me = memberOf(guildId, myId());
    return session.connection === "ready" && [props.guild.verification_level, props.guild.owner_id, me?.roles, me?.flags, session.me?.email, session.me?.verified].join();
  });
  const [status, { refetch }] = createBackgroundResource(inputs, () => getVerification(guildId));
  createEffect(() => {
    const requirement = loaded(status)?.unmet;
    setUnmet(guildId, requirement?.type);
    if (!requirement?.retry_after) return;
    const timer = setTimeout(() => void refetch(), requirement.retry_after * 1000);
    onCleanup(() => clearTimeout(timer));
  });
  onCleanup(() => setUnmet(guildId, undefined));
  const key = (check: string) => `${guildId} ${check}`;
  const skipped = () => props.guild.owner_id === myId() && loaded(status)?.skipped.filter((check) => !dismissed().includes(key(check)));
  return (
    <>
      <Show when={unmet[guildId]}>
        {(type) => <Banner kind="restriction" icon="shield" text={text.unmet[type()]} action={type() === "email" ? text.verify : undefined} onClick={() => navigate("/settings/account")} />}
      </Show>
      <For each={skipped()}>{(check) => <Banner kind="task" icon="shield" text={text.skipped[check]} action={text.dismiss} onClick={() => setDismissed([...dismissed(), key(check)])} />}</For>
    </>
  );
}
