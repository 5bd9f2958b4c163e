// The last item of a context menu in developer mode. Many bots ask for IDs during their setup.
import type { Id } from "../../core/api/types.ts";
import { copyId as labels } from "../../i18n/copyId.ts";
import { developerMode } from "../../store/shell/prefs.ts";
import { copy } from "../../ui/clipboard.ts";
import type { MenuItem } from "../../ui/Menu.tsx";

export function copyIdItem(kind: keyof typeof labels, id: Id): MenuItem {
  return { text: labels[kind], icon: "copy", apart: true, fold: "phone", hidden: !developerMode(), run: () => void copy(id) };
}
