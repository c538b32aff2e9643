"""Tests OpenAPI and Postman imports against real servers and newman, Postman's CLI runner."""
