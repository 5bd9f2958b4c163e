"""The operations behind the operator's console in the web client."""
