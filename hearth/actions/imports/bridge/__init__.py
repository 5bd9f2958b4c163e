"""The two-way bridge, which runs within the task of a followed import."""
