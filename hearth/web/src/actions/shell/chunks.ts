// Installs the chunk loader. It must be imported before the catalogs, which need it for their translation.
import { setChunkFailureText } from "../../api/chunks.ts";
import { common } from "../../i18n/common.ts";

setChunkFailureText(common.loadFailed);
