"""The modules of deploy/cluster, deploy/faults and deploy/rolling-upgrade."""

import sys

# The archive also runs on systems whose python3 is older.
if sys.version_info < (3, 11):
    print(f"error: this tool needs Python 3.11 or later, not {sys.version.split()[0]}: put a newer python3 first in PATH", file=sys.stderr)
    sys.exit(2)
