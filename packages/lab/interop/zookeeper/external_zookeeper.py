"""pytest plugin: runs kazoo's own tests against servers that somebody else started.

ZK_HOSTS=127.0.0.1:28181[,...] ZOOKEEPER_VERSION=3.9.5 pytest -p external_zookeeper --pyargs kazoo.tests
Tests that stop, start or need TLS of their servers are skipped.
"""
import os
import sys
import types
import pytest

# Only for the certificates of servers that the tests start.
for name in ("OpenSSL", "jks"):
    sys.modules.setdefault(name, types.ModuleType(name))

import kazoo.testing.harness as harness


class Server:
    running = True

    def __init__(self, address):
        self.address = self.secure_address = address
        self.client_port = int(address.rsplit(":", 1)[1])

    def run(self):
        pytest.skip("needs to start a server")

    def stop(self):
        pytest.skip("needs to stop a server")


class Cluster(list):
    def start(self):
        pass

    terminate = reset = stop = start

    def get_logs(self):
        return []

    def get_ssl_client_configuration(self):
        pytest.skip("needs TLS")


CLUSTER = Cluster(Server(a) for a in os.environ["ZK_HOSTS"].split(","))
harness.get_global_cluster = lambda: CLUSTER
