"""Compares our checks with curl and Chromium."""
