// Turns plain text into Markdown.

const MARKUP = /[\\*_~`|<>@#[\]]|:(?=\/)|^-|(?<=\d)\.(?= |$)/g;

/** Return Markdown that shows a line literally, without links or mentions. */
export const escapeMarkdown = (line: string): string => line.replace(MARKUP, "\\$&");
