"""Content-addressed file storage, on the local disk or in an S3 bucket."""
