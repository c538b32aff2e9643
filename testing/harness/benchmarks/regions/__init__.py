"""Benchmarks for the region comparison feature: its accuracy, speed and CPU cost."""
