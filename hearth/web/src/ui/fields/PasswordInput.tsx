// A password input with a button that reveals its text.
import { createSignal, type JSX } from "solid-js";
import { navigation } from "../../i18n/navigation.ts";
import { Icon } from "../Icon.tsx";
import styles from "./PasswordInput.module.css";

export function PasswordInput(props: JSX.InputHTMLAttributes<HTMLInputElement>): JSX.Element {
  const [visible, setVisible] = createSignal(false);
  return (
    <span class={styles.password}>
      {/* Spell checkers may send visible text to their vendor. */}
      <input
        {...props}
        type={visible() ? "text" : "password"}
        spellcheck={false}
        autocapitalize="none"
        autocorrect="off"
      />
      <button
        type="button"
        aria-pressed={visible()}
        data-tip={navigation.showPassword}
        // The input keeps the focus, so a phone's keyboard stays open.
        onMouseDown={(event) => event.preventDefault()}
        onClick={() => setVisible(!visible())}
      >
        <Icon name="eye" size={18} />
        <span class="unseen">{navigation.showPassword}</span>
      </button>
    </span>
  );
}
