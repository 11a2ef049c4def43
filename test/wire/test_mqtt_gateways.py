"""MQTT across gateways, with one session store for both clusters."""

from harness import free_port, wait_until
from harness.mqtt_cluster import block, troupe_only
from harness.mqtt_scenarios import OneStore
from harness.replica_case import ON, Caller, ReplicaCase


class Gateways(ReplicaCase):
    """A cluster of two servers with JetStream in the west, and one server or two in the east."""

    def clusters(self, east, size):
        configs = {"west": [ON] * 2, "east": [east] * size}
        ports = {name: [(free_port(), free_port()) for _ in members] for name, members in configs.items()}
        gateways = ", ".join(f'{{name: {name}, url: "nats://127.0.0.1:{pairs[0][1]}"}}' for name, pairs in ports.items())
        servers = {}
        for name, members in configs.items():
            routes = ", ".join(f'"nats://127.0.0.1:{route}"' for route, _ in ports[name])
            for n, (config, (route, gateway)) in enumerate(zip(members, ports[name], strict=True)):
                links = (f'cluster {{ name: {name}, listen: "127.0.0.1:{route}", routes: [{routes}] }}\n'
                         f'gateway {{ name: {name}, listen: "127.0.0.1:{gateway}", gateways: [{gateways}] }}\n')
                servers[name, n] = self.launch(f"server_name: {name}{n}\n{config}{block()}{links}", None, monitor=True)
                self.addCleanup(servers[name, n].stop)
        for server in servers.values():
            wait_until(lambda s=server: s.json("/gatewayz")["outbound_gateways"] and s.http("/healthz")[0] == 200, "the gateways")
        for server in servers.values():
            Caller(self, server).insist("$JS.API.STREAM.NAMES")
        return servers["west", 1], servers["east", size - 1]


@troupe_only
class GatewayToTheStore(OneStore, Gateways):
    def sites(self):
        return self.clusters("", 1)


@troupe_only
class OneDomainAcrossGateways(OneStore, Gateways):
    def sites(self):
        return self.clusters(ON, 2)
