// Asks for the channel of what another app has shared, and puts it into the composer there.
import { type JSX, Show } from "solid-js";
import { attach, MOST_FILES } from "../../../actions/messages/media/uploads.ts";
import { dropShared, type Shared } from "../../../core/messages/shared.ts";
import type { Channel } from "../../../core/api/types.ts";
import { app } from "../../../i18n/app.ts";
import { composer } from "../../../i18n/composer.ts";
import { draft, draftOf } from "../../../store/messages/outbox.ts";
import { Dialog } from "../../../ui/Dialog.tsx";
import { navigate } from "../../../ui/router.ts";
import { say } from "../../../ui/toast.tsx";
import { Places } from "./Places.tsx";
import styles from "./Share.module.css";

const text = app.share;

export function Share(props: { shared: Shared; onClose: () => void }): JSX.Element {
  const close = () => {
    props.onClose();
    void dropShared();
  };
  const choose = ({ id, guild_id: guildId }: Channel) => {
    const { files, text: words } = props.shared;
    close();
    if (words) draft(id, [draftOf(id).trimEnd(), words].filter(Boolean).join("\n"));
    const over = attach(id, files);
    if (over) say(composer.files.tooMany({ count: over, most: MOST_FILES }), true);
    navigate(`/channels/${guildId ?? "@me"}/${id}`);
  };
  return (
    <Dialog title={text.title} intro={text.intro} onClose={close}>
      <div class={styles.shared}>
        <Show when={props.shared.text}>
          <p>{props.shared.text}</p>
        </Show>
        <Show when={props.shared.files.length}>
          <p class="cut">
            <b>{text.files({ count: props.shared.files.length })}</b> {props.shared.files.map((one) => one.name).join(", ")}
          </p>
        </Show>
      </div>
      <Places files={props.shared.files.length > 0} onChoose={choose} />
    </Dialog>
  );
}
