"""Base class of the tests that hold a lane's job, and make one throw."""

from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from typing import Any, TypeVar

from .case import WireCase
from .client import RawClient, msg, pub
from .reload_case import troupe_only
from .server import Server, default_deadline, run_binary, wait_until

T = TypeVar("T")
FLAG = "--allow_actor_failures"
REASON = "injected by troupe fail"


@troupe_only
class LaneCase(WireCase):
    """The method `test_raft_log` tests the lane `raft-log` of the server `target`."""

    serve = False
    interval = 0  # the seconds that may pass before a recurring job begins

    @property
    def lane(self) -> str:
        return self._testMethodName.removeprefix("test_").replace("_", "-")

    def boot(self, config: str = "", *args: str, connect: Callable[[Server], RawClient] | None = None) -> Server:
        """Starts the target. `connect` makes its bystander."""
        server = Server(FLAG, *args, config=config, monitor=True)
        self.addCleanup(server.stop)
        self.watch(server, (connect or self.client)(server))
        return server

    def watch(self, server: Server, bystander: RawClient) -> None:
        """Chooses the target, and a client that no fault may disturb."""
        self.target, self.bystander = server, bystander.send("SUB bystander 1\r\n")

    def order(self, *flags: str) -> None:
        done = run_binary("fail", "lane", str(self.target.pid), "--name", self.lane, *flags)
        self.assertEqual(done.returncode, 0, done.stderr)

    def row(self) -> Any:
        """Returns the lane's row of /actorz. A lane gets its row with its first job."""
        (workers,) = (one for one in self.target.json("/actorz")["root"]["children"] if one["name"] == "workers")
        rows = (one for one in workers.get("children", []) if (one["kind"], one["name"]) == ("lane", self.lane))
        return next(rows, {"jobs": 0, "failures": 0, "mailbox_depth": 0})

    def eventually(self, condition: Callable[[], Any], what: str) -> Any:
        return wait_until(condition, what, default_deadline() + self.interval)

    def await_row(self, condition: Callable[[Any], Any], what: str) -> Any:
        return self.eventually(lambda: condition(row := self.row()) and row, f"{what} in lane {self.lane}")

    def await_idle(self) -> Any:
        return self.await_row(lambda row: row["jobs"] == row["mailbox_depth"] == 0, "the end of all jobs")

    def assert_serves(self) -> None:
        self.bystander.send(pub("bystander", "x")).expect(msg("bystander", 1, "x"))

    def held(self, work: Callable[[], T], owner: str = "", begin: Callable[[], Any] = lambda: None,
             meanwhile: Callable[[], Any] = lambda: None) -> T:
        """Hangs the lane and calls `begin`. `work` runs on a thread, and must end only after the release; returns its result."""
        failures = self.await_idle()["failures"]
        self.order("--hang")
        with ThreadPoolExecutor(1) as pool:
            try:
                begin()
                outcome = pool.submit(work)
                self.await_row(lambda row: row["jobs"] or outcome.done(), "a held job")
                self.assert_serves()
                meanwhile()
                row = self.await_row(lambda row: row["jobs"] or outcome.done(), "a job that stays held")
                if outcome.done():
                    self.fail(f"the work has not waited for its lane: {outcome.result()!r}")
                self.assertIn(owner, row["oldest_job"])
                self.assertIn("oldest_job_age", row)
            finally:
                self.order("--release")
            result = outcome.result()
        self.assertEqual(self.await_idle()["failures"], failures)
        return result

    def thrown(self, work: Callable[[], T], owner: str = "") -> T:
        """Makes the lane's next job throw, and returns the result of `work`, which causes that job."""
        failures = self.await_idle()["failures"]
        self.order()
        result = work()
        error = self.await_row(lambda row: row["failures"] == failures + 1, "one failure")["last_error"]
        self.assertIn(f"has thrown: {REASON}", error)
        self.assertIn(owner, error)
        self.target.wait_log(f"Lane {self.lane}: {error}")
        self.assert_serves()
        return result
