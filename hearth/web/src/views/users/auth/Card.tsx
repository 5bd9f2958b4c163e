// A small page on the way in, with one question, and a field for the codes that such pages ask for.
import { createEffect, type JSX, onMount, Show } from "solid-js";
import { LegalLinks } from "../../../parts/shell/LegalLinks.tsx";
import { serverName } from "../../../store/shell/identity.ts";
import { TextField } from "../../../ui/Field.tsx";
import { Brand } from "./Brand.tsx";
import styles from "./Entry.module.css";

export function Card(props: { title: string; intro: string; onSubmit?: () => void; children: JSX.Element }): JSX.Element {
  let form: HTMLFormElement | undefined;
  createEffect(() => {
    document.title = `${props.title} · ${serverName()}`;
  });
  // The heading gets the focus instead of a button, so that a repeated Enter can't answer the next question.
  onMount(() => (form?.querySelector("input") ?? form?.querySelector("h1"))?.focus());
  return (
    <main class={styles.page}>
      <form
        ref={(element) => (form = element)}
        class={styles.card}
        novalidate
        onSubmit={(event) => {
          event.preventDefault();
          props.onSubmit?.();
        }}
      >
        <Brand />
        <div>
          <h1 tabindex="-1">{props.title}</h1>
          <p class="soft">{props.intro}</p>
        </div>
        {props.children}
      </form>
      <LegalLinks />
    </main>
  );
}

export function CodeField(props: { label: string; error: string; value: string; onInput: (code: string) => void }): JSX.Element {
  return (
    <>
      <TextField
        label={props.label}
        autocomplete="off"
        autocapitalize="characters"
        spellcheck={false}
        maxlength="64"
        value={props.value}
        onInput={(event) => props.onInput(event.currentTarget.value)}
      />
      <Show when={props.error}>
        <p class="bad" role="alert">
          {props.error}
        </p>
      </Show>
    </>
  );
}
