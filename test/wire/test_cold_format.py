"""Stores with cold messages, and their objects. The archive is never written again: a failure here is a broken promise."""

import json
import pathlib
import subprocess

from harness.cold_case import ColdCase
from harness.commands import command
from harness.stored import streams_of

ARCHIVE = pathlib.Path(__file__).parent / "golden/stores/cold-1.tar.gz"
KEYS = {"plain": {}, "sealed": {"jetstream": 'key: "the key of the disk"', "cold": 'key: "the key of the cold store"'}}


class Released(ColdCase):
    def test_the_streams_open_whole_and_their_objects_alone_bring_them_back(self) -> None:
        """S has a deleted cold message, a purged front and an object that waits for its deletion. OBJ_B has carried messages."""
        top = pathlib.Path(self.folder())
        subprocess.run(["tar", "-xzf", ARCHIVE, "-C", top], check=True)
        for name, expected in json.loads((top / "expected.json").read_text()).items():
            self.store, self.cold = str(top / name / "store"), top / name / "cold"
            self.boot(**KEYS[name]).wait_log("has this cluster's claim, and no other")
            self.assertEqual(streams_of(self.c), expected)
            self.assertNotRegex(self.node.log(), r"\[ERR\]|damaged")
            self.node.stop()
            self.store = self.folder()
            self.boot(**KEYS[name])
            command(self.node, "cold", "claim")
            command(self.node, "cold", "recover", "--all")
            for stream, found in streams_of(self.c).items():
                cold = [one for one in expected[stream]["messages"] if one["seq"] <= found["state"][3]]
                self.assertGreater(len(cold), 10)
                self.assertEqual([one for one in found["messages"] if one in cold], cold)
            self.assertEqual(self.c.call("STREAM.NAMES")["streams"], ["OBJ_B", "S"])
