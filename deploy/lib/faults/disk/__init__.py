"""Faults of the disks of local nodes."""
