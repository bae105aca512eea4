"""Replaces py-consul's own fixtures, which start Consul in containers. Its tests then use the member at CONSUL_PORT."""

import os

import pytest
import requests


@pytest.fixture
def consul_port():
    """The tests expect a new server, so what earlier ones have left is removed."""
    port = int(os.environ["CONSUL_PORT"])
    base = f"http://127.0.0.1:{port}/v1/"
    for session in requests.get(base + "session/list", timeout=10).json():
        requests.put(base + "session/destroy/" + session["ID"], timeout=10)
    requests.delete(base + "kv/?recurse", timeout=10)
    for kind in ("service", "check"):
        for name in requests.get(f"{base}agent/{kind}s", timeout=10).json():
            path = f"{base}agent/{kind}/deregister/{requests.utils.quote(name, safe='')}"
            requests.put(path, timeout=10)
    own = requests.get(base + "agent/self", timeout=10).json()["Config"]["NodeName"]
    for node in requests.get(base + "catalog/nodes", timeout=10).json():
        if node["Node"] != own:
            requests.put(base + "catalog/deregister", json={"Node": node["Node"]}, timeout=10)
    return port, "1.22.0"
