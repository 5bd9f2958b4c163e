"""Pure rules and data types of imports and of the export of a community."""
