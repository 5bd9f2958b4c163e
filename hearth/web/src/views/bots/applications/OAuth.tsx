// The OAuth2 client of an application: its ID, secret and redirect addresses.
import type { JSX } from "solid-js";
import { changeApplication, resetSecret } from "../../../actions/bots/applications.ts";
import { applications } from "../../../i18n/applications.ts";
import { settings } from "../../../i18n/settings.ts";
import { draftOf } from "../../../parts/shell/drafts.ts";
import { TextArea } from "../../../ui/Field.tsx";
import styles from "../../settings/Settings.module.css";
import { publicOrigin } from "../../../store/shell/origins.ts";
import { Copyable, type Page, SavedForm, Secret } from "./pieces.tsx";

const text = applications.oauth;
const MOST_REDIRECTS = 10;

export function OAuth({ application }: Page): JSX.Element {
  const { id } = application;
  const redirects = draftOf(`application.${id}.redirects`, () => application.redirect_uris.join("\n"));
  let sent: string[] = [];
  const save = () => {
    sent = redirects().split(/\n|[,;]?[\s，、،]{1,16}(?=https?:\/\/)/).map((line) => line.trim()).filter(Boolean);
    return changeApplication(id, { redirect_uris: sent });
  };
  const fault = (errors: Record<string, string>) => {
    if (errors.redirect_uris) return text.tooMany({ count: MOST_REDIRECTS });
    const [path, said] = Object.entries(errors)[0] ?? [];
    return path && said && text.wrong({ address: sent[Number(path.split(".")[1])] ?? "", reason: said });
  };
  return (
    <>
      <h1>{settings.applicationTabs.oauth2}</h1>
      <p class="soft">{text.intro}</p>
      <Copyable label={text.id} value={id} />
      <section class={styles.part}>
        <h2>{applications.secret.title}</h2>
        <p class="soft">{applications.secret.intro}</p>
        <Secret name={`application.${id}.secret`} words={applications.secret} exists={application.has_secret} reset={(password) => resetSecret(id, password)} />
      </section>
      <SavedForm drafts={[redirects]} save={save}>
        {(errors) => <TextArea label={text.redirects} hint={text.redirectsHint} error={fault(errors())} dir="ltr" spellcheck={false} autocapitalize="none" value={redirects()} onInput={(event) => redirects.set(event.currentTarget.value)} />}
      </SavedForm>
      <section class={styles.part}>
        <h2>{text.addresses}</h2>
        <Copyable label={text.authorize} value={`${publicOrigin()}/oauth2/authorize`} />
        <Copyable label={text.token} value={`${publicOrigin()}/api/v10/oauth2/token`} />
        <Copyable label={text.user} value={`${publicOrigin()}/api/v10/users/@me`} />
      </section>
    </>
  );
}
