"""Tests for importing OpenAPI documents and Postman collections.

The tests use real servers, and Postman's command-line runner (newman).
"""
