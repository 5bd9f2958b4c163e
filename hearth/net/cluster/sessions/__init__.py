"""Resumes gateway sessions on any worker of a cluster, also after a crash."""
