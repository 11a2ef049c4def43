"""What the monitoring port of a node says. A page that is missing or broken is None: each caller has another source."""

import base64
import http.client
import json
import os
from typing import Any
from urllib.parse import urlsplit

from . import tls

PAGE_MAX = 64 << 20


def credentials() -> dict[str, str]:
    if token := os.environ.get("TROUPE_MONITOR_TOKEN", "").strip():
        return {"Authorization": f"Bearer {token}"}
    login = os.environ.get("TROUPE_MONITOR_LOGIN")
    return {"Authorization": "Basic " + base64.b64encode(login.encode()).decode()} if login else {}


def fetch(monitor: str | None, page: str) -> Any:
    """The JSON of http://HOST:PORT/page."""
    status, content = answer(monitor, page)
    return content if status == 200 else None


def answer(monitor: str | None, page: str, deadline: float = 2) -> tuple[int, Any]:
    """The status and the JSON; 0 when there is no answer."""
    if not monitor:
        return 0, None
    parts = urlsplit(monitor)
    host = parts.hostname or ""
    try:
        connection = (http.client.HTTPSConnection(host, parts.port, timeout=deadline, context=tls.context()) if parts.scheme == "https"
                      else http.client.HTTPConnection(host, parts.port, timeout=deadline))
        try:
            connection.request("GET", f"{parts.path.rstrip('/')}/{page}", headers=credentials())
            response = connection.getresponse()
            text = response.read(PAGE_MAX)
            return response.status, json.loads(text) if text.startswith(b"{") else None
        finally:
            connection.close()
    except (OSError, http.client.HTTPException, ValueError):
        return 0, None


def healthy(monitor: str | None) -> bool:
    page = fetch(monitor, "healthz")
    return isinstance(page, dict) and page.get("status") == "ok"


def peers(monitor: str | None) -> set[str]:
    """Names of the servers that it has routes to; empty also when the page does not tell."""
    page = fetch(monitor, "routez")
    routes = page.get("routes") if isinstance(page, dict) else None
    return {str(r.get("remote_name")) for r in routes or [] if isinstance(r, dict)}
