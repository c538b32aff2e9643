"""Compares checks with each server's native client, and cron schedules with cronsim.

Run these tests with `make campaign NAME=servers`.
"""
