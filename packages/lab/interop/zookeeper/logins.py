"""kazoo at members that require a login: python3 logins.py HOSTS."""
import queue
import socket
import sys

import pytest
from kazoo.client import KazooClient
from kazoo.exceptions import KazooException, NoAuthError
from kazoo.security import CREATOR_ALL_ACL


def started(**options):
    client = KazooClient(sys.argv[1], **options)
    client.start()
    return client


def by_sasl(user, password):
    return started(sasl_options={"mechanism": "DIGEST-MD5", "username": user, "password": password})


owner = by_sasl("kafka", "kafka-sécret")
owner.create("/kazoo", b"own", acl=CREATOR_ALL_ACL, ephemeral=True)
assert [entry.id for entry in owner.get_acls("/kazoo")[0]] == [("sasl", "kafka")]

for client in (owner, started(auth_data=[("digest", "admin:admin-secret")])):
    assert client.get("/kazoo")[0] == b"own"
    states = queue.Queue()
    client.add_listener(states.put)
    client._connection._socket.shutdown(socket.SHUT_RDWR)
    assert [states.get(), states.get()] == ["SUSPENDED", "CONNECTED"]
    assert client.get("/kazoo")[0] == b"own"

with pytest.raises(NoAuthError):
    by_sasl("other", "other-sécret").get("/kazoo")
for refused in (started, lambda: by_sasl("kafka", "wrong"), lambda: started(auth_data=[("digest", "any:thing")])):
    with pytest.raises((KazooException, owner.handler.timeout_exception)):
        refused().get("/")
owner.stop()
