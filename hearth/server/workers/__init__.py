"""Worker processes: supervision, replacement and graceful restarts."""
