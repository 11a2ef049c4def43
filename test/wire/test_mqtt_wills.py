"""A device's old will comes before its new messages, or not at all."""

import signal

from harness import wait_until
from harness.mqtt_cluster import RETAINED, OnOneNode, OnThreeNodes, payloads
from harness.mqtt_store import login, user
from harness.status_case import metric


def will(name):
    return {"will": (f"state/{name}", b"offline", 1), "will_retain": True}


def users(denied):
    device = user("dev", f'permissions {{ publish {{ deny: "{denied}" }} }}')
    return f"no_auth_user: all, authorization {{ users: [{user('all')}, {device}] }}"


class Denied:
    def test_a_will_that_is_denied_at_the_login_or_by_a_reload_is_dropped(self):
        self.begin(more=users("state.early"))
        watcher = self.subscriber(self.there, "state/+")
        names = ("early", "late", "allowed")
        devices = [self.persistent(self.here, n, False, **will(n), **login("dev")) for n in names]
        self.assertEqual(metric(self.here.server, "troupe_mqtt_left_out", cause="will"), 1)
        self.here.server.wait_log("a will is dropped")
        self.reload(more=users("state.late"))
        for name, device in zip(names, devices, strict=True):
            device.fence().vanish()
            self.shows(name, connected=False)
        self.assertEqual(watcher.receive().topic, "state/allowed")
        self.assertEqual(self.retained_at(self.there, "state/+"), {"state/allowed": b"offline"})


class OneNode(Denied, OnOneNode):
    def test_stored_wills_follow_a_crash_at_once(self):
        self.begin()
        for name in ("back", "gone"):
            self.persistent(self.here, name, False, **will(name))
        self.interrupt()
        self.connected(self.here, "back").publish("state/back", b"online", retain=True)
        wanted = {"state/back": b"online", "state/gone": b"offline"}
        wait_until(lambda: self.retained_at(self.here, "state/+") == wanted, "the will", 15)

    def test_a_will_after_a_crash_spares_the_state_of_a_new_client_id(self):
        self.begin()
        for name in ("back", "gone"):
            device = self.persistent(self.here, name, False, **will(name))
            device.publish(f"state/{name}", b"online", 1, retain=True)
        self.connected(self.here).publish("state/gone", b"of another client", 1, retain=True)
        self.interrupt()
        self.connected(self.here, "new").publish("state/back", b"online again", retain=True)
        for name in ("back", "gone"):
            self.shows(name, connected=False)
        wanted = {"state/back": b"online again", "state/gone": b"offline"}
        for name in ("back", "gone"):
            self.persistent(self.here, name, True)  # the CONNACK waits for the will
        self.assertEqual(self.retained_at(self.here, "state/+"), wanted)


class ThreeNodes(Denied, OnThreeNodes):
    def move_after(self, fault):
        """Devices leave the store's leader; the stream of retained messages works throughout."""
        self.begin()
        self.lead(self.there, RETAINED)
        watcher = self.subscriber(self.there, "state/1/+")
        self.await_path(self.connected(self.there), watcher, "state/1/probe", 1)
        kinds = {f"{qos}/{clean}": (qos, clean) for qos in (0, 1) for clean in (True, False)}
        old = [self.connected(self.keeper, name, clean=clean, **will(name))
               for name, (_, clean) in kinds.items()]
        for device in old:
            device.publish("nobody", qos=1)  # the store has its will

        def come_back(name, qos, clean):
            device = self.connected(self.here, name, clean=clean, **will(name))
            device.publish(f"state/{name}", b"online", qos, retain=True)
            device.publish("nobody", qos=1)

        fault()
        for move in [self.in_background(come_back, name, *kind) for name, kind in kinds.items()]:
            move.result()
        if self.keeper.is_up:
            self.keeper.server.signal(signal.SIGCONT)
            for device in old:
                device.assert_taken_over()
            self.connected(self.keeper).publish("nobody", qos=1)
        self.connected(self.here).publish("state/1/end", b"end", 1)
        got = watcher.until()
        for topic in ("state/1/True", "state/1/False"):
            self.assertEqual(payloads(m for m in got if m.topic == topic), [b"offline", b"online"])
        self.assertEqual(self.retained_at(self.there, "state/#"),
                         {f"state/{name}": b"online" for name in kinds})

    def test_devices_of_a_leader_that_stands_still_end_as_online(self):
        self.move_after(lambda: self.keeper.server.signal(signal.SIGSTOP))

    def test_devices_of_a_killed_leader_end_as_online(self):
        self.move_after(lambda: self.keeper.kill())

    def test_a_will_from_an_outage_is_dropped_if_its_device_is_back_elsewhere(self):
        self.begin()
        others = self.others(self.here)
        self.kill(*others)
        for name in ("back", "gone"):
            self.connected(self.here, name, **will(name)).vanish()
        self.here.server.signal(signal.SIGSTOP)
        for node in others:
            node.start()
        back = self.connected(self.there, "back", **will("back"))
        back.publish("state/back", b"online", 1, retain=True)
        self.here.server.signal(signal.SIGCONT)
        wait_until(lambda: self.retained_at(self.there, "state/gone"), "the later will")
        self.assertEqual(self.retained_at(self.there, "state/+"),
                         {"state/back": b"online", "state/gone": b"offline"})
        back.fence()
