"""Traffic between cluster nodes: encrypted datagrams and mutual TLS connections."""
