"""Steps that must be done before something expires, however busy the machine is."""

import time
from collections.abc import Callable
from typing import TypeVar

from . import wait_until

T = TypeVar("T")


def before_expiry(steps: Callable[[int], T]) -> T:
    """Calls `steps` with a second in the near future, and returns their result shortly before it.

    Steps that fail after that second were too slow, and are repeated with twice the time.
    """
    window = 2
    while True:
        end = int(time.time()) + window
        try:
            result = steps(end)
            break
        except (AssertionError, OSError):
            if time.time() < end or window >= 32:
                raise
            window *= 2
    wait_until(lambda: time.time() >= end - 2, "the last seconds", deadline=window)
    return result
