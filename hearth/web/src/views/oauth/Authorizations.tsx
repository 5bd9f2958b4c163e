// The applications that a person has authorized, each with its scopes and a way to revoke them.
import { For, type JSX } from "solid-js";
import { createResource } from "../../ui/loading/resource.ts";
import { listAuthorizations, revokeAuthorization } from "../../actions/oauth/oauth.ts";
import type { Authorization } from "../../core/oauth/oauth.ts";
import { longDate } from "../../core/time/time.ts";
import { oauth } from "../../i18n/oauth.ts";
import { settings } from "../../i18n/settings.ts";
import { ApplicationIcon, Scopes } from "../../parts/bots/Application.tsx";
import own from "../../parts/bots/Bots.module.css";
import { confirm } from "../../parts/shell/dialogs.ts";
import { Button } from "../../ui/Button.tsx";
import { loaded } from "../../ui/loaded.ts";
import { LoadError } from "../../ui/loading/LoadError.tsx";
import styles from "../settings/Settings.module.css";

const text = oauth.authorized;

export default function Authorizations(): JSX.Element {
  const [list, { refetch }] = createResource(listAuthorizations);
  const revoke = ({ id, application: { name } }: Authorization) =>
    confirm({ title: text.question({ name }), text: text.consequence, action: text.revoke, run: () => revokeAuthorization(id).then(() => refetch()) });
  return (
    <div class={styles.section}>
      <h1>{settings.tabs.authorized}</h1>
      <p class="soft">{loaded(list)?.length === 0 ? text.none : text.intro}</p>
      <LoadError of={list} />
      <ul class={own.list}>
        <For each={loaded(list)}>
          {(one) => (
            <li class={styles.part}>
              <div class={own.head}>
                <ApplicationIcon application={one.application} size={40} />
                <div class="grow">
                  <h2>{one.application.name}</h2>
                  <p class="soft small">{text.since({ date: longDate(Date.parse(one.created_at)) })}</p>
                </div>
              </div>
              <Scopes scopes={one.scopes} />
              <div>
                <Button onClick={() => revoke(one)}>{text.revoke}</Button>
              </div>
            </li>
          )}
        </For>
      </ul>
    </div>
  );
}
