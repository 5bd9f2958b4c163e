"""Update checks, pre-migration snapshots and in-place restarts."""
