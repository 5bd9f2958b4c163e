// Decide whether a paste inserts text or attaches files.

/**
 * Return the files that a paste attaches; none if it inserts text.
 *
 * Spreadsheets and word processors add a picture of the copied text, and the text is what was copied. File
 * managers add the names of the copied files as text, and the files are what was copied.
 */
export function pastedFiles(data: Pick<DataTransfer, "files" | "getData"> | null): File[] {
  const files = [...(data?.files ?? [])];
  const names = new Set(files.map((file) => file.name));
  const text = data?.getData("text/plain").trim() ?? "";
  const onlyNames = text.split(/[\r\n]+/).every((line) => names.has(line.trim().replace(/^.*[/\\]/, "")));
  return text && !onlyNames ? [] : files;
}
