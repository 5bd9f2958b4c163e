"""`hearth doctor`: diagnoses the server and the services that it depends on."""
