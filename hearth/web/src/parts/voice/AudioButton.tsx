// The microphone or headphones button of a bar.
import { type ComponentProps, type JSX, splitProps } from "solid-js";
import { IconButton } from "../../ui/Button.tsx";
import styles from "./AudioButton.module.css";
import type { AudioControl } from "./audioControls.ts";

type Props = Omit<ComponentProps<typeof IconButton>, "icon" | "label"> & { control: AudioControl };

export function AudioButton(props: Props): JSX.Element {
  const [own, rest] = splitProps(props, ["control"]);
  return (
    <IconButton
      {...rest}
      class={styles.button}
      icon={own.control.icon}
      label={own.control.label}
      data-repeats="toggle"
      data-state={own.control.state}
      onClick={() => own.control.onClick()}
    />
  );
}
