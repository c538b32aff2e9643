"""Each program follows one feature through a real installation and the services that it needs."""
