// The form for a new post. Its title is the search of the forum, so similar posts appear below it.
import { createSignal, type JSX, onMount, Show } from "solid-js";
import { createPost } from "../../actions/threads.ts";
import { attach, MOST_FILES } from "../../actions/uploads.ts";
import type { Channel, Id } from "../../core/types.ts";
import { common } from "../../i18n/common.ts";
import { composer } from "../../i18n/composer.ts";
import { forums } from "../../i18n/forums.ts";
import { threads } from "../../i18n/threads.ts";
import { may, signedName } from "../../store/channels.ts";
import { draft, draftOf } from "../../store/outbox.ts";
import { uploadsIn } from "../../store/uploads.ts";
import { Button } from "../../ui/Button.tsx";
import { TextArea, TextField } from "../../ui/Field.tsx";
import { navigate } from "../../ui/router.ts";
import { sending } from "../../ui/sending.ts";
import { say } from "../../ui/toast.tsx";
import { DropFiles } from "../Composer/DropFiles.tsx";
import { pastedFiles } from "../Composer/pasted.ts";
import UploadTray from "../Composer/UploadTray.tsx";
import type { Draft } from "../drafts.ts";
import { pathOf } from "../threads/rights.ts";
import styles from "./Forum.module.css";
import { existing, PostTags, requiresTag } from "./Tags.tsx";

const text = forums.new;

/** Maximum characters of the first message. */
const LONGEST = 2000;

export function NewPost(props: { forum: Channel; title: Draft; onClose: () => void }): JSX.Element {
  const { forum, title } = props;
  const { id } = forum;
  const [tags, setTags] = createSignal<Id[]>([]);
  const [tried, setTried] = createSignal(false);
  let form!: HTMLFormElement;
  let picker!: HTMLInputElement;
  onMount(() => form.querySelector<HTMLElement>(title() ? "textarea" : "input")?.focus());

  const add = (files: File[]) => {
    if (!may(forum, "ATTACH_FILES")) return say(composer.files.notAllowed, true);
    const over = attach(id, files);
    if (over) say(composer.files.tooMany({ count: over, most: MOST_FILES }), true);
  };
  const problem = () => {
    const length = [...draftOf(id).trim()].length;
    if (!title().trim()) return text.needsTitle;
    if (!length && !uploadsIn(id).length) return text.needsText;
    if (length > LONGEST) return composer.tooLong({ count: length, limit: LONGEST });
    if (requiresTag(forum) && !existing(forum, tags()).length) return text.needsTag;
    return uploadsIn(id).some((one) => one.state !== "there") && text.uploading;
  };
  const { busy, error, send } = sending(async () => {
    setTried(true);
    if (problem()) return;
    const made = await createPost(forum, title().trim(), draftOf(id).trim(), existing(forum, tags()));
    draft(id, "");
    title.clear();
    navigate(pathOf(made));
    // The form is gone, and the composer of the post follows it.
    document.querySelector<HTMLElement>("main textarea")?.focus();
  });
  return (
    <form
      ref={form}
      class={styles.form}
      aria-label={text.action}
      onSubmit={(event) => {
        event.preventDefault();
        if (!busy()) void send();
      }}
      onKeyDown={(event) => event.key === "Enter" && (event.ctrlKey || event.metaKey) && form.requestSubmit()}
      onPaste={(event) => {
        const files = pastedFiles(event.clipboardData);
        if (!files.length) return;
        event.preventDefault();
        add(files);
      }}
    >
      <TextField label={threads.post.name} dir="auto" maxlength="100" autocomplete="off" value={title()} onInput={(event) => title.set(event.currentTarget.value)} />
      <TextArea label={text.text} dir="auto" rows="5" value={draftOf(id)} onInput={(event) => draft(id, event.currentTarget.value)} />
      <Show when={uploadsIn(id).length}>
        <UploadTray channelId={id} />
      </Show>
      <PostTags forum={forum} chosen={tags()} onChange={setTags} />
      <Show when={(tried() && problem()) || error()}>
        {(why) => (
          <p class="bad small" role="alert">
            {why()}
          </p>
        )}
      </Show>
      <div class={styles.row}>
        <Show when={may(forum, "ATTACH_FILES")}>
          <input
            ref={picker}
            class="unseen"
            type="file"
            multiple
            tabindex="-1"
            aria-label={composer.filesToAttach}
            onChange={() => {
              add([...(picker.files ?? [])]);
              picker.value = "";
            }}
          />
          <Button kind="quiet" icon="clip" onClick={() => picker.click()}>
            {text.attach}
          </Button>
        </Show>
        <span class="grow" />
        <Button onClick={props.onClose}>{common.cancel}</Button>
        <Button type="submit" kind="primary" busy={busy()}>
          {text.send}
        </Button>
      </div>
      <DropFiles channel={signedName(forum)} onFiles={(files) => add([...files])} />
    </form>
  );
}
