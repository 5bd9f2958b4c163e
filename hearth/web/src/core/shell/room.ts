// The room on the device that Hearth takes at most, in bytes. When a part is full, its oldest content leaves.
const MB = 1024 * 1024;

/**
 * Together with the files of the client itself, less than 400 MB.
 *
 * - `pictures`: pictures of the channels visited last
 * - `known`: text of these channels, with communities and people
 * - `files`: files that are not uploaded yet
 * - `shared`: content that another app has just shared
 */
export const ROOM = { pictures: 50 * MB, known: 30 * MB, files: 200 * MB, shared: 100 * MB };
