"""Compares checks with the own clients of real servers, and due times with cronsim. Run it by `make campaign NAME=servers`."""
