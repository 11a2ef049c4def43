"""Seeded random publishes and requests for one stream, and the answers of a server to them."""

import itertools
import json
import random
import re
from collections.abc import Iterator
from typing import Any

from .client import hpub, pub
from .jetstream import Asker, header
from .three_nodes import is_replicated

SUBJECTS = ["s.a", "s.b", "s.c", "s.x.1", "s.x.2"]
FILTERS = [*SUBJECTS, "s.*", "s.x.*", "s.>", ">", "s.none"]
TIME = re.compile(r"20\d\d-\d\d-\d\dT[\d:.]+Z")
# Nothing may become due while a script runs.
SCHEDULES = ["@at 2200-01-01T00:00:00Z", "@every 100h", "7 7 7 29 feb ?", "1-2/5 7,7 7 29 2 *", "@at soon",
             "@every 1ms", "0 0 0 30 2 *", "* * * * *", "60 * * * * *", "0 0 0 * * 7"]


class StreamScript:
    def __init__(self, asker: Asker, seed: int) -> None:
        self.a, self.r = asker, random.Random(seed)
        self.last = self.highest = self.ended = 0
        self.batches: dict[str, int] = {}
        self.config: dict[str, Any] = {
            "name": "S", "subjects": ["s.>"], "storage": ["file", "memory"][seed % 2], "allow_direct": True,
            **self.some(.8, allow_atomic=[True], allow_batched=[True], allow_rollup_hdrs=[True]),
            **self.some(.2, first_seq=[50]),
            **[{}, {"allow_msg_ttl": True}, {"allow_msg_counter": True}, {"subject_delete_marker_ttl": 7200 * 10**9},
               {"allow_msg_schedules": True}][seed % 5]}

    def some(self, share: float, **choices: list[Any]) -> dict[str, Any]:
        return {key: self.r.choice(values) for key, values in choices.items() if self.r.random() < share}

    def sequences(self) -> list[int]:
        return [max(self.last - back, 0) for back in (-2, 0, 0, 0, 1, 2, 3, 5, 9)]

    def run(self, steps: int) -> Iterator[str]:
        """One line for each step: the request and all answers."""
        actions = [self.publish] * 8 + [self.atomic, self.fast] * 4 + [self.direct, self.info] * 2
        actions += [self.purge, self.delete, self.get, self.configure]
        self.a.create(**self.config)
        # The state of a stream that never had a message varies in nats-server.
        yield repr(self.send({"Nats_Incr": 1} if "allow_msg_counter" in self.config else {}))
        for _ in range(steps):
            yield TIME.sub("TIME", repr(self.r.choice(actions)()))
        self.a.api("STREAM.DELETE.S")

    def configure(self) -> Any:
        more = self.some(.3, max_msgs=[3, 8], max_bytes=[400, 1000], max_msgs_per_subject=[1, 2], discard=["new"],
                         subject_transform=[{"src": "s.x.*", "dest": "s.{{wildcard(1)}}"}],
                         republish=[{"src": "s.*", "dest": "_INBOX.a.re.$1", "headers_only": only} for only in (True, False)])
        more |= self.some(.1, max_msg_size=[20, 90])
        if "discard" in more and "max_msgs_per_subject" in more:
            more |= self.some(.5, discard_new_per_subject=[True])
        return self.state("UPDATE", self.config | more)

    def state(self, call: str, body: Any) -> Any:
        answer = self.a.api(f"STREAM.{call}.S", body)
        for time in ("first_ts", "last_ts"):  # of removed messages, the stores of nats-server disagree
            answer.get("state", {}).pop(time, None)
        return call, body, [answer.get(key) for key in ("error", "state", "total", "offset")]

    def info(self) -> Any:
        return self.state("INFO", self.some(.5, deleted_details=[True], subjects_filter=FILTERS, offset=[-1, 1, 9]))

    def request(self, call: str, body: Any) -> Any:
        return call, body, self.a.api(f"STREAM.{call}.S", body)

    def purge(self) -> Any:
        return self.request("PURGE", self.some(.7, filter=FILTERS) | self.some(.45, seq=self.sequences(), keep=[1, 2, 5]))

    def delete(self) -> Any:
        return self.request("MSG.DELETE", self.some(.9, seq=self.sequences(), no_erase=[True, False]))

    def selection(self) -> dict[str, Any]:
        return (self.some(.4, seq=self.sequences(), next_by_subj=FILTERS) | self.some(.2, last_by_subj=FILTERS)
                | self.some(.1, start_time=["1990-01-01T00:00:00Z", "2200-01-01T00:00:00Z"]))

    def get(self) -> Any:
        return self.request("MSG.GET", self.selection() | self.some(.2, no_hdr=[True]))

    def direct(self) -> Any:
        body = self.selection()
        if self.r.random() < .3:
            body = {"multi_last": self.r.sample(FILTERS, 2), **self.some(.4, seq=self.sequences())}
            body |= self.some(.4, up_to_seq=self.sequences()[1:])  # beyond the end, nats-server's file store finds nothing
        body |= self.some(.5, batch=[1, 2, 10]) | self.some(.2, max_bytes=[1, 100])
        answers = [self.a.ask("$JS.API.DIRECT.GET.S", body)]
        while ("batch" in body or "multi_last" in body) and not answers[-1][0].startswith(b"NATS/1.0 "):
            answers.append(self.a.parts(self.a.c.read_op()))
        return "DIRECT", body, answers

    def fields(self, share: float) -> dict[str, Any]:
        fields = self.some(share, Nats_Msg_Id=list("123456789"), Nats_Rollup=["sub", "sub", "SUB", "all", "Some"],
                           Nats_TTL=["1h", "9000", "never", "1ms", "x"], Nats_Expected_Last_Sequence=self.sequences(),
                           Nats_Expected_Last_Subject_Sequence=[0, 0, *self.sequences()], Own=["x"])
        fields |= self.some(share / 4, Nats_Expected_Stream=["S", "T"], Nats_Expected_Last_Msg_Id=["1", "2"], Nats_Incr=["1", "x"],
                            Nats_Expected_Last_Subject_Sequence_Subject=FILTERS, Nats_Stream_Source=["T 1"],
                            Nats_Required_Api_Level=[1, 99], Nats_Schedule=SCHEDULES)
        if "allow_msg_counter" in self.config:
            fields |= self.some(.9, Nats_Incr=["+1", "-7", "007", "-0", "9" * 25, "-" + "9" * 25, "+"])
        if "allow_msg_schedules" in self.config and self.r.random() < 4 * share:
            fields |= self.some(.9, Nats_Schedule=SCHEDULES + SCHEDULES[:4] * 3, Nats_Schedule_Target=[*SUBJECTS, "s.*", "t"])
            fields |= self.some(.15, Nats_Schedule_Source=FILTERS, Nats_Schedule_TTL=["1h", "x"],
                                Nats_Schedule_Rollup=["sub", "all"], Nats_Schedule_Time_Zone=["UTC", "No/Where", "../UTC"])
        elif self.r.random() < share / 2:
            fields |= self.some(.8, Nats_Scheduler=SUBJECTS, Nats_Schedule_Next=["purge", "purge", "x"])
        return fields

    def send(self, fields: dict[str, Any], reply: str = "_INBOX.a.reply") -> Any:
        subject = self.r.choice(SUBJECTS)
        body = "x" * self.r.choice([0] * 15 + [1] if "allow_msg_counter" in self.config else [0, 5, 30])
        answers = self.a.effects(hpub(subject, header(**fields), body, reply) if fields else pub(subject, body, reply), "s.a")
        if is_replicated() and reply.endswith(".$FI"):
            # In a cluster all answers to a message come in one receipt, so a batch's flow control follows the republished copy.
            early = list(itertools.takewhile(lambda answer: answer[1].startswith(b'{"type"'), answers))
            if answers[len(early):] and b"Nats-Sequence" in answers[len(early)][0]:
                answers.insert(0, answers.pop(len(early)))
        for _, text in answers:
            if text.startswith(b'{"stream"'):
                self.last = max(self.last, json.loads(text)["seq"])
        return subject, reply, fields, body, answers

    def publish(self) -> Any:
        return self.send(self.fields(.1))

    def next_in(self, batch: str, ends: bool) -> int:
        seq = self.batches.pop(batch, 0) + self.r.choice([1] * 18 + [0, 3])
        if not ends:
            self.batches[batch] = seq
        return seq

    def atomic(self) -> Any:
        batch, end = self.r.choice("ab"), self.some(.35, Nats_Batch_Commit=[1, 1, 1, "eob", "eob", "x"])
        return self.send(self.fields(.05) | {"Nats_Batch_Id": batch, "Nats_Batch_Sequence": self.next_in(batch, bool(end))} | end)

    def fast(self) -> Any:
        batch, operation = self.r.choice(["c.2.ok", "d.3.fail"]), self.r.choice([1] * 9 + [2, 3, 4])
        seq = self.next_in(batch, operation in (2, 3))
        if batch.endswith("ok"):  # nats-server does not end a batch that goes back after an error
            seq = self.highest = max(seq, self.highest + 1)
            batch = f"{self.ended}{batch}"
            if operation in (2, 3):
                self.highest, self.ended = 0, self.ended + 1
        fields = self.fields(.04)
        fields.pop("Nats_Expected_Last_Msg_Id", None)  # nats-server never ends a fast batch in which this fails
        fields.pop("Nats_Expected_Last_Sequence", None)  # it compares with too high a sequence after a refused atomic batch
        return self.send(fields, f"_INBOX.a.{batch}.{seq}.{0 if seq == operation == 1 else operation}.$FI")
