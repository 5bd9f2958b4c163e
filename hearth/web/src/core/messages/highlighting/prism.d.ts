// Types for Prism's core, which has the API of the main entry point without its bundled grammars.
declare module "prismjs/components/prism-core.js" {
  export * as default from "prismjs";
}
