// The questions of the onboarding, for a member to answer or for an editor to try.
import { createSignal, createUniqueId, For, type JSX, Show } from "solid-js";
import type { Id } from "../../../core/api/types.ts";
import type { Option, Prompt } from "../../../core/community/welcome.ts";
import { newcomers as text } from "../../../i18n/newcomers.ts";
import { guilds, roles } from "../../../store/guilds/guilds.ts";
import { Button } from "../../../ui/Button.tsx";
import { Dialog, DismissButton } from "../../../ui/Dialog.tsx";
import { sending } from "../../../ui/sending.ts";
import { EmojiText } from "../../messages/markup/Markdown.tsx";
import { Sign } from "./pieces.tsx";
import styles from "./Welcome.module.css";

export function RolesDialog(props: { guildId: Id; prompts: Prompt[]; chosen: Id[]; onSend: (ids: Id[]) => Promise<unknown>; onClose: () => void }): JSX.Element {
  const [chosen, setChosen] = createSignal(props.prompts.flatMap((one) => one.options).filter((one) => one.id && props.chosen.includes(one.id)));
  const isOpen = (prompt: Prompt) => prompt.required && prompt.in_onboarding && !prompt.options.some((one) => chosen().includes(one));
  const { busy, error, send } = sending(async () => {
    const open = props.prompts.find(isOpen);
    if (open) throw new Error(text.roles.missing({ question: open.title }));
    await props.onSend(chosen().map((one) => one.id as Id));
  });
  const toggle = (prompt: Prompt, option: Option, on: boolean) => {
    const others = chosen().filter((one) => (prompt.single_select ? !prompt.options.includes(one) : one !== option));
    setChosen(on ? [...others, option] : others);
  };
  const gives = (option: Option) => option.role_ids.flatMap((id) => roles[props.guildId]?.[id]?.name ?? []).map((name) => `@${name}`).join(" ");
  return (
    <Dialog
      wide
      title={text.roles.title({ community: guilds[props.guildId]?.name ?? "" })}
      intro={text.roles.intro}
      onClose={props.onClose}
      onSubmit={() => void send()}
      actions={
        <>
          <DismissButton onClick={props.onClose}>{text.later}</DismissButton>
          <Button type="submit" kind="primary" busy={busy()}>
            {text.roles.save}
          </Button>
        </>
      }
    >
      <div class={styles.stack}>
        <For each={props.prompts}>
          {(prompt) => {
            const name = createUniqueId();
            const needed = prompt.required && prompt.in_onboarding;
            const words = text.roles;
            return (
              <fieldset class={styles.group}>
                <legend>
                  {prompt.title}
                  <span class="soft small">{prompt.single_select ? (needed ? words.one : words.atMostOne) : needed ? words.atLeastOne : words.any}</span>
                </legend>
                <div class={styles.cards}>
                  <For each={prompt.options}>
                    {(option) => (
                      <label class={styles.card}>
                        <Sign emoji={option.emoji} />
                        <span>
                          <b>{option.title}</b>
                          <span class="soft small"><EmojiText text={option.description || gives(option)} /></span>
                        </span>
                        {/* Nobody can clear a radio button, so optional questions have boxes. */}
                        <input type={prompt.single_select && needed ? "radio" : "checkbox"} name={name} checked={chosen().includes(option)} onChange={(event) => toggle(prompt, option, event.currentTarget.checked)} />
                      </label>
                    )}
                  </For>
                </div>
              </fieldset>
            );
          }}
        </For>
        <Show when={error()}>
          <p class="bad" role="alert">
            {error()}
          </p>
        </Show>
      </div>
    </Dialog>
  );
}
