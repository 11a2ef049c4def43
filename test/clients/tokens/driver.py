"""nats.py for test_renewal.py."""

import asyncio
import os
import sys
from pathlib import Path

import nats


def token() -> str:
    print("asked", flush=True)
    return Path(os.environ["TOKEN_FILE"]).read_text(encoding="ascii")


async def on_error(error: Exception) -> None:
    print(repr(error), file=sys.stderr, flush=True)


async def main() -> None:
    async with await nats.connect(sys.argv[1], name="python", token=token, reconnect_time_wait=0.05, max_reconnect_attempts=-1,
                                  error_cb=on_error):
        print("ok", flush=True)
        await asyncio.Event().wait()


if __name__ == "__main__":
    asyncio.run(main())
