"""Many dead letters, which a consumer of the stream S really sends."""

from . import pub, wait_until
from .jetstream import Asker


def kill_jobs(a: Asker, count: int, size: int = 0, step: int = 500) -> None:
    """Publishes numbered jobs to `s.a`, terminates them at the consumer C, and waits for their letters in DEAD."""
    assert count % step == 0
    a.c.send("SUB killed.jobs killed\r\n")
    for first in range(0, count, step):
        a.c.send(b"".join(pub("s.a", str(n).ljust(size)) for n in range(first, first + step)))
        a.c.send(pub("$JS.API.CONSUMER.MSG.NEXT.S.C", str(step), "killed.jobs"))
        replies: list[str] = []
        while len(replies) < step:
            if (op := a.c.read_op()).startswith(b"MSG"):
                replies.append(op.split()[3].decode())
        a.c.send(b"".join(pub(reply, "+TERM") for reply in replies))
    a.c.send("UNSUB killed\r\n")  # a new leader ends the recent pulls of each inbox that is left
    wait_until(lambda: a.api("STREAM.INFO.DEAD")["state"]["messages"] == count, "the letters", 120)
