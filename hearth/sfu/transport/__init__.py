"""Media transports: UDP, TCP, ICE, DTLS and SRTP, and connectivity probes."""
