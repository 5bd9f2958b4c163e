// The first page of an application: the steps from here to a running bot.
import type { JSX } from "solid-js";
import { installLink, installPermissions } from "../../../core/bots/applications.ts";
import { codeOf, type Library, libraries } from "../../../core/bots/libraries.ts";
import { applications } from "../../../i18n/applications.ts";
import { settings } from "../../../i18n/settings.ts";
import { CodeBlock } from "../../../parts/messages/markup/CodeBlock.tsx";
import { draftOf } from "../../../parts/shell/drafts.ts";
import { Button } from "../../../ui/Button.tsx";
import { copy } from "../../../ui/clipboard.ts";
import { SelectField } from "../../../ui/Field.tsx";
import { follow } from "../../../ui/router.ts";
import styles from "../../settings/Settings.module.css";
import own from "./Applications.module.css";
import { OpenLink } from "./Install.tsx";
import { BASE, type Page, Token } from "./pieces.tsx";

const text = applications.start;
const code = codeOf(location.origin);

function placeOf({ place }: Library): JSX.Element {
  if (place === "preload") return text.preload({ file: <code>{code.preload.file}</code>, command: <code>{code.preload.command}</code> });
  if (place === "beside") return text.beside({ file: <code>{code.beside.file}</code>, variable: <code>{code.beside.variable}</code> });
  if (place === "builder") return text.builder({ name: <code>{code.builder}</code> });
  if (place === "replace") return text.replace({ name: <code>{code.replace}</code> });
  return text.before;
}

export function Start(props: Page): JSX.Element {
  const { id } = props.application;
  const all = libraries(location.origin);
  const chosen = draftOf("application.library", () => "");
  const library = () => all.find((one) => one.name === chosen()) ?? (all[0] as Library);
  const link = (page: string, words: string) => (
    <a href={`${BASE}/${id}/${page}`} onClick={follow}>
      {words}
    </a>
  );
  return (
    <>
      <h1>{text.title({ name: props.application.name })}</h1>
      <ol class={own.steps}>
        <li class={styles.part}>
          <h2>{text.token}</h2>
          <p class="soft">{applications.token.intro}</p>
          <Token application={props.application} />
        </li>
        <li class={styles.part}>
          <h2>{text.add}</h2>
          <p class="soft">{text.addHint({ link: link("add", text.permissions) })}</p>
          <div class={styles.actions}>
            <OpenLink href={installLink(location.origin, id, installPermissions(props.application))} />
          </div>
        </li>
        <li class={styles.part}>
          <h2>{text.connect}</h2>
          <SelectField label={text.library} options={all.map((one) => [one.name, one.name])} value={library().name} onChange={(event) => chosen.set(event.currentTarget.value)} />
          <p class="soft">{placeOf(library())}</p>
          <CodeBlock language={library().language} text={library().lines} />
          <div>
            <Button icon="copy" onClick={() => void copy(library().lines)}>
              {text.copy}
            </Button>
          </div>
          <p class="soft small">{text.others({ api: <code>{code.api}</code>, link: <a href="/api/docs">{text.reference}</a> })}</p>
        </li>
        <li class={styles.part}>
          <h2>{text.run}</h2>
          <p class="soft">{text.intents({ link: link("bot", applications.intents.title) })}</p>
          <p class="soft">{text.trouble({ link: link("log", settings.applicationTabs.log) })}</p>
        </li>
      </ol>
    </>
  );
}
