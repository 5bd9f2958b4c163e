"""The errors of imports. `errors.py` has all others, and explains the form."""

from hearth.core.refused import Error

NOT_IMPORTED = Error(
    0, 404, "This community was not imported", "Only imported communities have authors to claim."
)
UNKNOWN_AUTHOR = Error(
    0, 404, "Unknown Author", "List the imported authors of the community again."
)
UNKNOWN_IMPORT = Error(
    0, 404, "Unknown Import", "List the imports again. A check expires after a day."
)
UNKNOWN_IMPORT_FILE = Error(0, 404, "Unknown Export", "List the import folder again.")
UNKNOWN_IMPORT_UPLOAD = Error(
    0,
    404,
    "Unknown Import Upload",
    "Begin the upload again. It was deleted, or another node of the cluster has become the owner.",
)
NO_ROOM_FOR_UPLOAD = Error(
    990101,
    400,
    "The server's disk has too little space for this export",
    "Free the `missing_bytes`, for example by deleting earlier exports. Then upload again.",
)
IMPORT_FILE_IN_USE = Error(
    990102, 400, "An import still reads this export", "Let the import end, or finish it first."
)
IMPORT_STEP_IMPOSSIBLE = Error(
    0,
    400,
    "The import cannot do this in its present state",
    "Read the import again. Its `steps` lists what it can do now.",
)
IMPORT_RUNNING = Error(
    0,
    400,
    "Another import of this community is running",
    "Wait for the other import, or pause it.",
)
TOO_MANY_CHECKS = Error(
    0, 400, "Too many checks are running", "Wait for the earlier checks, or discard them."
)
