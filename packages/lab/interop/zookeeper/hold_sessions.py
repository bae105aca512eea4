"""Holds a session with an ephemeral znode at each host until stdin ends. Fails if any was even suspended."""
import sys

from kazoo.client import KazooClient

changes = []
clients = [KazooClient(host, timeout=10) for host in sys.argv[1:]]
for client in clients:
    client.start()
    client.create("/held/by-", ephemeral=True, sequence=True, makepath=True)
    client.add_listener(changes.append)
print("ready", flush=True)
sys.stdin.read()
clients[0].sync("/held")
assert changes == [], changes
assert len(clients[0].get_children("/held")) == len(clients)
