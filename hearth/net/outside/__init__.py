"""The former name of `net/outbound`, kept for one entry point of pre-0.1.0 servers."""
