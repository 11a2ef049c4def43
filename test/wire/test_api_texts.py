"""The refusals of Troupe that protocol/jetstream/client tells apart by their words."""

import unittest

from harness.jetstream import Asker, StreamCase
from harness.reload_case import troupe_only


@troupe_only
class Texts(StreamCase):
    def test_code_and_words(self) -> None:
        a = Asker(self, self.start())
        a.create("S")
        a.publish("S")
        a.api("STREAM.MSG.DELETE.S", {"seq": 1})
        restores = [a.api(f"STREAM.RESTORE.R{n}", {"config": {"name": f"R{n}", "storage": "file"}}) for n in range(9)]
        for answer, code, words in (
            (restores[-1], 10062, "too many snapshots"),
            (a.api("STREAM.SNAPSHOT.S", {"deliver_subject": "chunks"}), 10064, "too many snapshots"),
            (a.api("STREAM.INFO.R0"), 10194, "being restored"),
            (a.api("STREAM.MSG.DELETE.S", {"seq": 1}), 10057, "no message found"),
        ):
            self.assertEqual(answer["error"]["err_code"], code)
            self.assertIn(words, answer["error"]["description"])


if __name__ == "__main__":
    unittest.main()
