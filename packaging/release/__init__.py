"""Builds the files of a release. `__main__.py` has the steps, and decision 0068 the reasons."""
