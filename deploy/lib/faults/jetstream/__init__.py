"""Workloads for JetStream, and their checkers."""
