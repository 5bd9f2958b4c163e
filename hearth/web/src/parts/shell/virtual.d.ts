// The labels on the settings pages, which the build takes from their lists (vite.settings.ts).

declare module "virtual:settings" {
  type Text = [key: string, english: string];

  /** By page, such as "user/voice". `of` is the label of the control that has this option or hint. */
  export const pages: Record<string, { text: Text; of?: Text; isHint?: boolean }[]>;
  /** Listed keys that have no text. */
  export const unknown: string[];
}
