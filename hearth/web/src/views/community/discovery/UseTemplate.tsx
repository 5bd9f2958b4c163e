// The link of a template: shows what it contains, and creates a community from it.
import { createEffect, createSignal, type JSX, Show } from "solid-js";
import { createResource } from "../../../ui/loading/resource.ts";
import { createFromTemplate, lookUpTemplate } from "../../../actions/community/outside.ts";
import { Refusal, reasonOf } from "../../../core/api/refusal.ts";
import { common } from "../../../i18n/common.ts";
import { outside } from "../../../i18n/discovery.ts";
import { userName } from "../../../store/users/users.ts";
import { canCreateGuilds } from "../../../store/guilds/creation.ts";
import { dialogs } from "../../../i18n/dialogs.ts";
import { Button } from "../../../ui/Button.tsx";
import { TextField } from "../../../ui/Field.tsx";
import { loaded } from "../../../ui/loaded.ts";
import { navigate, path } from "../../../ui/router.ts";
import { sending } from "../../../ui/sending.ts";
import styles from "../../users/auth/Entry.module.css";
import { Contents } from "./Contents.tsx";
import { LegalLinks } from "../../../parts/shell/LegalLinks.tsx";
import { Brand } from "../../users/auth/Brand.tsx";
import { serverName } from "../../../store/shell/identity.ts";
import { protectForm } from "../../../ui/unsaved/forms.ts";

const text = outside.template;

export default function UseTemplate(): JSX.Element {
  const code = path().split("/")[2] ?? "";
  const [found] = createResource(() => lookUpTemplate(code));
  const [name, setName] = createSignal("");
  const { busy, error, send } = sending(async () => navigate(`/channels/${(await createFromTemplate(code, name())).id}`, { replace: true }));
  const title = () => loaded(found)?.name ?? (found.error ? text.unknown : text.loading);
  const leave = () => navigate("/", { replace: true });
  createEffect(() => {
    document.title = `${title()} · ${serverName()}`;
  });
  return (
    <main class={styles.page}>
      <form
        ref={protectForm}
        class={`${styles.card} ${styles.wide}`}
        aria-busy={found.loading}
        onSubmit={(event) => {
          event.preventDefault();
          void send();
        }}
      >
        <Brand />
        <div>
          <h1 dir="auto">{title()}</h1>
          <Show when={loaded(found)?.description}>{(about) => <p dir="auto">{about()}</p>}</Show>
          <Show when={loaded(found)}>{(one) => <p class="soft">{text.by({ name: userName(one().creator) })}</p>}</Show>
        </div>
        <Show when={found.error}>
          <p class="soft">{found.error instanceof Refusal && found.error.status < 500 && found.error.status ? text.deleted : reasonOf(found.error)}</p>
          <Button kind="primary" onClick={leave}>
            {common.close}
          </Button>
        </Show>
        <Show when={loaded(found)}>
          {(one) => (
            <>
              <Contents template={one()} />
              <Show when={canCreateGuilds()} fallback={<p>{dialogs.add.restricted}</p>}>
                <TextField required label={text.name} minlength="2" maxlength="100" error={error()} value={name()} onInput={(event) => setName(event.currentTarget.value)} />
              </Show>
              <div class={styles.choice}>
                <Button onClick={leave}>{common.cancel}</Button>
                <Button type="submit" kind="primary" busy={busy()} disabled={!canCreateGuilds()}>
                  {text.use}
                </Button>
              </div>
            </>
          )}
        </Show>
      </form>
      <LegalLinks />
    </main>
  );
}
