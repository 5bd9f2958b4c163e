// The parts that the pages of the setup share.
import { createEffect, createUniqueId, For, type JSX } from "solid-js";
import { Icon } from "../../../ui/Icon.tsx";
import { Brand } from "../../users/auth/Brand.tsx";
import entry from "../../users/auth/Entry.module.css";
import styles from "./Setup.module.css";
import { LegalLinks } from "../../../parts/shell/LegalLinks.tsx";
import { serverName } from "../../../store/shell/identity.ts";

/** One page of the setup. */
export function Page(props: { step?: number; class?: string; title: string; intro: string; onSubmit?: () => void; children?: JSX.Element }): JSX.Element {
  createEffect(() => {
    document.title = `${props.title} · ${serverName()}`;
  });
  return (
    <main class={entry.page}>
      <form
        class={`${entry.card} ${entry.wide} ${styles.card} ${props.class ?? ""}`}
        novalidate
        onSubmit={(event) => {
          event.preventDefault();
          props.onSubmit?.();
        }}
      >
        <Brand step={props.step} />
        <div role="status">
          <h1>{props.title}</h1>
          <p class="soft">{props.intro}</p>
        </div>
        {props.children}
      </form>
      <LegalLinks />
    </main>
  );
}

/** A choice of a few options, each with a sentence about it. */
export function Cards<T extends string>(props: {
  label: string;
  value: T;
  options: { value: T; title: string; about: string }[];
  onChange: (value: T) => void;
}): JSX.Element {
  const name = createUniqueId();
  return (
    <fieldset class={styles.cards}>
      <legend>{props.label}</legend>
      <For each={props.options}>
        {(each) => (
          <label>
            <input type="radio" name={name} checked={props.value === each.value} onChange={() => props.onChange(each.value)} />
            <b>{each.title}</b>
            <span>{each.about}</span>
          </label>
        )}
      </For>
    </fieldset>
  );
}

/** A warning that belongs to the page. */
export function Note(props: { children: JSX.Element }): JSX.Element {
  return (
    <div class={styles.note} role="note">
      <Icon name="warning" size={18} />
      <p>{props.children}</p>
    </div>
  );
}
