// WebAssembly text, which vite.wat.ts assembles.

declare module "*.wat" {
  export const binary: Uint8Array<ArrayBuffer>;
}
