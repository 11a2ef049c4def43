"""Logs in with an OIDC or Kubernetes token, and prints the messages of a subject: token_login.py TOKEN_FILE SUBJECT

The server closes the connection when the token expires. The client then reads the file again, and reconnects.
"""

import asyncio
import os
import sys
from pathlib import Path

import nats
from nats.aio.msg import Msg


async def show(message: Msg) -> None:
    print(message.subject, message.data.decode(errors="replace"), flush=True)


async def report(error: Exception) -> None:
    print(error, file=sys.stderr, flush=True)


async def main(token_file: Path, subject: str) -> None:
    closed = asyncio.Event()

    async def on_closed() -> None:
        closed.set()

    servers = os.environ.get("NATS_URL", "127.0.0.1:4222").split(",")
    connection = await nats.connect([url if "://" in url else f"nats://{url}" for url in servers],
                                    token=lambda: token_file.read_text(encoding="ascii").strip(),  # called for each login
                                    max_reconnect_attempts=-1, error_cb=report, closed_cb=on_closed)
    await connection.subscribe(subject, cb=show)
    print("logged in", flush=True)
    await closed.wait()
    sys.exit(f"the connection is closed: {connection.last_error}")


if __name__ == "__main__":
    if len(sys.argv) != 3:
        sys.exit("usage: token_login.py TOKEN_FILE SUBJECT")
    asyncio.run(main(Path(sys.argv[1]), sys.argv[2]))
