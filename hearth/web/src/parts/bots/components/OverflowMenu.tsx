// A bot's overflow menu: a button that opens its groups of actions. Disabled actions are left out.
import { createSignal, type JSX, Show } from "solid-js";
import { useComponent } from "../../../actions/bots/interactions.ts";
import type { Message } from "../../../core/api/types.ts";
import type * as Kind from "../../../core/bots/components.ts";
import { needsConfirmation } from "../../../core/messages/markup/linkSafety.ts";
import { safeUrl } from "../../../core/messages/markup/markdown.ts";
import { components as words } from "../../../i18n/components.ts";
import { isBusy } from "../../../store/bots/interactions.ts";
import { trustedHosts } from "../../../store/messages/trustedHosts.ts";
import { Icon } from "../../../ui/Icon.tsx";
import { below, Menu, type MenuItem, type Spot } from "../../../ui/Menu.tsx";
import { attempt } from "../../../ui/toast.tsx";
import styles from "./Controls.module.css";
import { Emoji, Spinner } from "./Signs.tsx";

const DANGER = 2;

export function OverflowMenu(props: { menu: Kind.OverflowMenu; message: Message }): JSX.Element {
  const [spot, setSpot] = createSignal<Spot>();
  const actions = () => props.menu.groups.flatMap((group) => group.components);
  const busy = () => actions().some((action) => isBusy(props.message.id, action.custom_id ?? ""));
  const disabled = () => !actions().some(isUsable);
  const run = ({ type, custom_id, url }: Kind.MenuAction) => {
    if (custom_id) useComponent(props.message, { type, custom_id });
    else if (url) visit(new URL(url));
  };
  const items = (): MenuItem[] =>
    props.menu.groups.flatMap((group) =>
      group.components.map((action, index) => ({
        text: action.label,
        sign: <Emoji of={action.emoji} />,
        note: group.label,
        description: action.description,
        icon: action.url ? "link" : undefined,
        bad: action.style === DANGER,
        apart: index === 0,
        hidden: !isUsable(action),
        run: () => run(action),
      })),
    );
  return (
    <>
      <button
        type="button"
        class={styles.button}
        aria-label={words.moreActions}
        aria-haspopup="menu"
        aria-expanded={Boolean(spot())}
        aria-disabled={disabled()}
        aria-busy={busy()}
        onClick={(event) => disabled() || setSpot(below(event.currentTarget))}
      >
        <span class={styles.label}>
          <Icon name="dots" />
        </span>
        <Show when={busy()}>
          <Spinner />
        </Show>
      </button>
      <Show when={spot()}>
        {(at) => <Menu label={words.moreActions} at={at()} items={items()} onClose={() => setSpot(undefined)} />}
      </Show>
    </>
  );
}

function isUsable(action: Kind.MenuAction): boolean {
  return !action.disabled && Boolean(action.custom_id ?? safeUrl(action.url ?? ""));
}

function visit(url: URL): void {
  if (!needsConfirmation(url, false, trustedHosts())) window.open(url, "_blank", "noopener,noreferrer");
  else void attempt(async () => (await import("../../messages/markup/LinkDialog.tsx")).confirmLink(url));
}
