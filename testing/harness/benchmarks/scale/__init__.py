"""Load-tests large installations with mass outages, bulk changes, failover and migration."""
