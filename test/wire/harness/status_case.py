"""Base of the tests of /statusz and of what shows it."""

import unittest
from typing import Any

from .client import connect_line
from .cluster_case import ClusterCase
from .openmetrics import parse
from .server import Server, is_troupe, server_binary, wait_until

USERS = "accounts { SHOP { jetstream: enabled, users: [{user: app, password: p}] } }\n"
LOGIN = {"user": "app", "pass": "p"}


def problems(server: Server, kind: str, field: str = "problems") -> list[dict[str, Any]]:
    return [p for p in server.json("/statusz")[field] if p["kind"] == kind]


def metric(server: Server, family: str, **labels: str) -> float:
    """The only sample with these labels."""
    samples = parse(server.http("/metrics")[2].decode())[family]["samples"]
    (value,) = (v for key, v in samples.items() if labels.items() <= set(key))
    return value


class StatusCase(ClusterCase):
    @classmethod
    def setUpClass(cls) -> None:
        if not is_troupe(server_binary()):
            raise unittest.SkipTest("the Go server has no /statusz")
        super().setUpClass()

    def problem(self, server: Server, kind: str) -> dict[str, Any]:
        """Waits for a problem, which the metrics have to show too."""
        found = wait_until(lambda: problems(server, kind), f"the problem {kind}")[0]
        self.assertGreater(metric(server, "troupe_problems", kind=kind, severity=found["severity"]), 0)
        return found

    def fail_login(self, server: Server, user: str = "app", name: str = "billing") -> None:
        c = self.raw(server)
        c.read_info()
        c.send(connect_line(name=name, user=user, **{"pass": "last-years-password"}))
        c.expect_closed("-ERR 'Authorization Violation'\r\n")
        c.close()
