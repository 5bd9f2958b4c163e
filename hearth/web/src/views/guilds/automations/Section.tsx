// One job on the Automations page: what it does, the button that sets it up, and what is set up already.
import { createUniqueId, type JSX } from "solid-js";
import { Icon, type IconName } from "../../../ui/Icon.tsx";
import page from "../../settings/Settings.module.css";
import styles from "./Section.module.css";

export function Section(props: {
  icon: IconName;
  title: string;
  /** One sentence that says what the job does. */
  about: string;
  /** The `Button` that sets the job up. */
  action?: JSX.Element;
  children?: JSX.Element;
}): JSX.Element {
  const id = createUniqueId();
  return (
    <section class={page.part} aria-labelledby={id}>
      <div class={styles.head}>
        <span class={styles.icon}>
          <Icon name={props.icon} />
        </span>
        <div class={styles.words}>
          <h2 id={id}>{props.title}</h2>
          <p class="soft small">{props.about}</p>
        </div>
        <div class={styles.action}>{props.action}</div>
      </div>
      {props.children}
    </section>
  );
}
