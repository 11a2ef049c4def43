"""Where the tools find the server, the scenarios, the manual and each other.

They lie in deploy/ of a checkout, or in PREFIX/lib/troupe/tools (cmake/install_tools.cmake). A prefix may be moved.
"""

import argparse
import os
import re
import shlex
import shutil
import sys
from pathlib import Path

_TOOLS = Path(__file__).resolve().parents[2]
_INSTALLED = _TOOLS.parts[-2:] == ("troupe", "tools")
_TOP = _TOOLS.parents[2] if _INSTALLED else _TOOLS.parent
_SERVERS = [_TOP / path for path in (["bin/troupe"] if _INSTALLED else ["build/release/troupe", "build/quick/troupe"])]

SERVER = str(next((path for path in _SERVERS if path.exists()), _SERVERS[0]))
SCENARIOS = _TOP / "share/troupe/scenarios" if _INSTALLED else _TOOLS / "scenarios"


def command(tool: str) -> str:
    """The word that starts this tool in the user's shell. The running tool keeps the name that it was called with."""
    if os.path.islink(sys.argv[0]) and Path(sys.argv[0]).resolve() == _TOOLS / tool:
        path = sys.argv[0]
    elif _INSTALLED:
        path = str(_TOP / "bin" / f"troupe-{tool}")
    else:
        return f"deploy/{tool}"
    name = os.path.basename(path)
    in_path = shutil.which(name)
    return shlex.quote(name if in_path and Path(in_path).resolve() == _TOOLS / tool else path)


def manual(page: str) -> str:
    """`page` begins with docs/."""
    return str(_TOP / "share/doc/troupe" / page) if _INSTALLED else page


def argument_parser(tool: str, description: str) -> argparse.ArgumentParser:
    """`description` names tools and pages by their paths in a checkout."""
    text = re.sub(r"deploy/([\w-]+)|docs/\S+\.md", lambda found: command(found[1]) if found[1] else manual(found[0]), description)
    return argparse.ArgumentParser(prog=command(tool), description=text, formatter_class=argparse.RawDescriptionHelpFormatter)
