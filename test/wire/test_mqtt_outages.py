"""After an outage of JetStream an MQTT client has missed nothing, or is closed."""

from harness.leaf_case import LeafCase, leaf_port, remote
from harness.mqtt import PUBACK, Message
from harness.mqtt_cluster import RETAINED, Devices, Line, OnThreeNodes, block, troupe_only
from harness.replica_case import ON
from harness.server import patience, wanted_reactors

IMPATIENT = 'js_api_timeout: "500ms"'


class Gaps(Devices):
    def leaves_no_gap(self, at, cut, mend):
        self.connected(at).publish("lamp/level", b"dim", 1, retain=True)
        cut()
        lamp, plain, hasty, patient = devices = [self.device(at).begin_login() for _ in range(4)]
        self.assertEqual([device.connack() for device in devices], [0] * 4)
        self.subscribed(lamp, "lamp/level", "lamp/live", qos=0)
        pid = patient.begin_publish("state", b"online", 1, retain=True)
        plain.publish("lamp/live", b"plain")
        self.assertEqual(lamp.receive(), Message("lamp/live", b"plain"))
        hasty.publish("lamp/live", b"not stored", retain=True)
        self.assertEqual(lamp.receive(), Message("lamp/live", b"not stored"))
        for device in devices:
            device.fence()

        mend()
        self.assertEqual(lamp.receive(), Message("lamp/level", b"dim", retain=True))
        self.assertEqual(hasty.last_words(), [])
        self.assertEqual(patient.acked(PUBACK, pid), 0)
        self.assertEqual(self.subscriber(at, "state").receive(),
                         Message("state", b"online", 1, retain=True))
        plain.publish("lamp/live", b"end")
        self.assertEqual(lamp.until(), [])
        patient.fence()


class Cluster(Gaps, OnThreeNodes):
    def setUp(self):
        self.begin()
        self.lead(self.keeper, RETAINED)
        self.here.reload(ON + block(IMPATIENT) + f"reactors: {wanted_reactors() or 2}\n")

    def mend(self):
        self.cluster.start(self.keeper, self.there)

    def test_a_node_without_a_quorum(self):
        self.leaves_no_gap(self.here, lambda: self.kill(self.keeper, self.there), self.mend)

    def test_the_first_node_of_a_restart(self):
        def cut():
            self.cluster.kill()
            self.here.start()

        self.leaves_no_gap(self.here, cut, self.mend)


@troupe_only
class Leaf(Gaps, LeafCase):
    def test_a_leaf_node_without_its_link(self):
        self.enterContext(patience(30))
        hub = self.hub("no_advertise: true", "jetstream { domain: hub }\n" + block())
        line = self.enterContext(Line(leaf_port(hub)))
        edge = self.spoke(remote(line.port), more=block(f"js_domain: hub, {IMPATIENT}"))
        self.joined(hub, edge)

        def cut():
            line.cut()
            self.linked(edge, 0)

        self.leaves_no_gap(edge, cut, line.mend)
