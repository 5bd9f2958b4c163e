"""Export files on disk: uploads, safe archive access, and a reader for each format."""
