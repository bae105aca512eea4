"""A lock and an election while a member dies: python3 failover.py HOSTS. Says `ready`, and goes on when a line comes in: the member is
dead by then. Ends with `done`, or with the step that failed."""
import sys
import threading
from kazoo.client import KazooClient, KazooState

SESSION_SECONDS = 8
WAIT_SECONDS = 30
RETRY = {"max_tries": -1, "max_delay": 0.5}


def opened():
    client = KazooClient(hosts=sys.argv[1], timeout=SESSION_SECONDS, connection_retry=RETRY, command_retry=RETRY)
    client.lost = threading.Event()
    client.add_listener(lambda state: client.lost.set() if state == KazooState.LOST else None)
    client.start(timeout=WAIT_SECONDS)
    return client


class Candidate:
    """Leads, once elected, until it resigns."""

    def __init__(self, client, name):
        self.leads, self.resigned = threading.Event(), threading.Event()
        election = client.Election("/election", name)
        threading.Thread(target=election.run, args=(self.lead,), daemon=True).start()

    def lead(self):
        self.leads.set()
        self.resigned.wait()


first, second = opened(), opened()
lock = first.Lock("/lock", "first")
assert lock.acquire(timeout=WAIT_SECONDS), "a free lock is there to take"
leader = Candidate(first, "first")
assert leader.leads.wait(WAIT_SECONDS), "a lone candidate is elected"
taken = threading.Event()
next_lock = second.Lock("/lock", "second")
threading.Thread(target=lambda: next_lock.acquire() and taken.set(), daemon=True).start()
follower = Candidate(second, "second")
print("ready", flush=True)
sys.stdin.readline()

for client in (first, second):
    client.retry(client.ensure_path, "/after")
    assert not client.lost.is_set(), "no session is lost"
assert not taken.is_set() and not follower.leads.is_set(), "the lock has one holder, and the election one leader"
lock.release()
leader.resigned.set()
assert taken.wait(WAIT_SECONDS), "the next in line gets the lock"
assert follower.leads.wait(WAIT_SECONDS), "the next in line leads"
print("done", flush=True)
