// The highlighter's web worker. It responds to each request with tokens, or with null after an error.
import type { Language } from "./languages.ts";
import { tokenize } from "./tokenize.ts";

addEventListener("message", ({ data }: MessageEvent<[string, Language]>) => {
  void tokenize(...data)
    .catch(() => null)
    .then((tokens) => postMessage(tokens));
});
