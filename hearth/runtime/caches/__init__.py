"""Per-process caches and write buffers in front of the metadata store."""
