"""Contains speed, memory and accuracy benchmarks. Run one with `make campaign NAME=<name>`."""
