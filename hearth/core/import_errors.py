"""The errors of imports. `errors.py` has all others, and explains the form."""

from hearth.core.refused import Error

UNKNOWN_IMPORT = Error(
    0, 404, "Unknown Import", "List the imports again. A check expires after a day."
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
