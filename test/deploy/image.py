"""The image as deploy/claims/image has unpacked it, in the folder that TROUPE_IMAGE names."""

import json
import os
import subprocess
from pathlib import Path


class Image:
    def __init__(self, folder: str) -> None:
        config = json.loads(Path(folder, "image.json").read_text())["Docker"]["config"]
        self.root = f"{folder}/root"
        self.entrypoint, self.command = config["Entrypoint"], config.get("Cmd") or []
        self.user, self.workdir, self.health_check = config["User"], config["WorkingDir"], config["Healthcheck"]["Test"][1:]
        self.environment = dict(entry.split("=", 1) for entry in config["Env"])

    def copy_to(self, root: str) -> None:
        subprocess.run(["cp", "--archive", "--reflink=auto", self.root, root], check=True)


IMAGE = Image(os.environ["TROUPE_IMAGE"]) if "TROUPE_IMAGE" in os.environ else None
