"""An OpenSSL with ML-DSA for the server under test: the system's, or 3.5 of conda-forge."""

import functools
import os
import shutil
import subprocess

from . import toolbox
from .oidc_provider import conda_packages


@functools.lru_cache(maxsize=None)
def system_has_ml_dsa() -> bool:
    """Asks the system's `openssl`: the libcrypto that Python loads may be another one than the server's."""
    command = [shutil.which("openssl", path=os.defpath) or "openssl", "list", "-signature-algorithms"]
    return "ML-DSA-44" in subprocess.check_output(command, text=True)


def ml_dsa_environment() -> dict[str, str]:
    """The variables that give a process ML-DSA. Raises `oidc_provider.missing` where it cannot be had."""
    if system_has_ml_dsa():
        return {}
    prefix = conda_packages("openssl-3.5", "openssl=3.5")

    def link(folder: str) -> None:
        """Only these two: the prefix also has a libgcc of its own."""
        for name in ("libcrypto.so.3", "libssl.so.3"):
            os.symlink(os.path.join(prefix, "lib", name), os.path.join(folder, name))

    folders = toolbox.installed(toolbox.cache("openssl-3.5-libraries"), link), os.environ.get("LD_LIBRARY_PATH")
    return {"LD_LIBRARY_PATH": os.pathsep.join(filter(None, folders))}
