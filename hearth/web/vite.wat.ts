// Lets a module import WebAssembly text as its binary.
import type { Plugin } from "vite";
import loadWabt from "wabt";

export function wat(): Plugin {
  return {
    name: "wat",
    transform: {
      filter: { id: /\.wat$/ },
      async handler(source, id) {
        const module = (await loadWabt()).parseWat(id, source);
        module.validate();
        return { code: `export const binary = new Uint8Array([${module.toBinary({}).buffer.join()}]);`, moduleType: "js" };
      },
    },
  };
}
