// Says that a post of a published forum isn't on the web.
import { createMemo, type JSX, Show } from "solid-js";
import { isHeldBack } from "../../../actions/community/archive.ts";
import type { Channel } from "../../../core/api/types.ts";
import { archive as text } from "../../../i18n/archive.ts";
import { consentVersion } from "../../../store/community/archive.ts";
import { messages } from "../../../store/messages/messages.ts";
import { loaded } from "../../../ui/loaded.ts";
import { createResource } from "../../../ui/loading/resource.ts";

export default function HeldBack(props: { post: Channel }): JSX.Element {
  const version = createMemo(() => [props.post.id, consentVersion(), messages[props.post.id]?.edited_timestamp].join());
  const [heldBack] = createResource(version, () => isHeldBack(props.post).catch(() => false));
  return (
    <Show when={loaded(heldBack)}>
      <p class="soft small" role="note">
        {text.heldBack}
      </p>
    </Show>
  );
}
