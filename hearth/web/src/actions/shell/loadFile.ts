// Loads a file for the share sheet.
export { loadFile } from "../../api/loadFile.ts";
