// A role's color: swatches, a custom color, and a preview in both themes.
import { createUniqueId, For, type JSX } from "solid-js";
import type { Id } from "../../../core/api/types.ts";
import { hexColor } from "../../../core/users/profile.ts";
import { community } from "../../../i18n/community.ts";
import { roleSettings as text } from "../../../i18n/roleSettings.ts";
import message from "../../../parts/messages/Message.module.css";
import { Face } from "../../../parts/users/Face.tsx";
import { nameIn } from "../../../store/guilds/guilds.ts";
import { myId } from "../../../store/users/session.ts";
import swatches from "../../../ui/fields/Swatches.module.css";
import { Icon } from "../../../ui/Icon.tsx";
import styles from "./RoleColorField.module.css";

const SWATCHES: [keyof typeof text.colors, number][] = [
  ["none", 0],
  ["red", 0xe5484d],
  ["orange", 0xe0793b],
  ["yellow", 0xe6b422],
  ["green", 0x46a758],
  ["teal", 0x12a594],
  ["blue", 0x3e8ef7],
  ["purple", 0x9d66e0],
  ["pink", 0xe055a5],
];

interface Props {
  guildId: Id;
  color: number;
  disabled: boolean;
  onChange: (color: number) => void;
}

export function RoleColorField(props: Props): JSX.Element {
  const group = createUniqueId();
  const hex = () => hexColor(props.color || null);
  const isCustom = () => SWATCHES.every(([, color]) => color !== props.color);
  return (
    <fieldset class={swatches.field} disabled={props.disabled}>
      <legend>{community.roles.coloured}</legend>
      <p class="soft small">{community.roles.colouredHint}</p>
      <div class={swatches.swatches}>
        <For each={SWATCHES}>
          {([name, color]) => (
            <label style={{ background: hexColor(color || null) }} data-tip={text.colors[name]}>
              <input
                type="radio"
                name={group}
                aria-label={text.colors[name]}
                checked={color === props.color}
                onChange={() => props.onChange(color)}
              />
              {!color && <Icon name="slash" />}
            </label>
          )}
        </For>
        <label
          style={{ background: isCustom() ? hex() : undefined }}
          data-selected={isCustom() || undefined}
          data-tip={text.customColor}
        >
          {/* 0 means "no color", so black is stored as the darkest blue. */}
          <input
            type="color"
            aria-label={text.customColor}
            value={hexColor(props.color)}
            onInput={(event) => props.onChange(Number.parseInt(event.currentTarget.value.slice(1), 16) || 1)}
          />
          <Icon name="palette" />
        </label>
      </div>
      <div class={styles.previews} aria-hidden="true">
        <For each={["dark", "light"]}>
          {(scheme) => (
            <div data-scheme={scheme}>
              <Face id={myId()} guildId={props.guildId} size={28} />
              <span class={`cut ${message.name}`} data-colour={hex()} style={{ "--role": hex() }}>
                {nameIn(props.guildId, myId())}
              </span>
            </div>
          )}
        </For>
      </div>
    </fieldset>
  );
}
