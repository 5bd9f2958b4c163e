"""RPC and replication between the leader and the workers that serve clients."""
