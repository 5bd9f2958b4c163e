"""The locks, queues and other in-memory state of each feature."""
