"""A batch job that runs each of its steps under a lock, and exits when it is done.

With BUG=on, it writes `with lock:`. In etcd3gw that tries once, and runs the block even if the lock is taken.
"""

import os
import sys
import time
from contextlib import contextmanager
from urllib.parse import urlsplit

import etcd3gw
from etcd3gw.exceptions import Etcd3Exception

STEPS = 4
HAS_BUG = os.environ.get("BUG") == "on"
endpoint = urlsplit(sys.argv[1])
etcd = etcd3gw.client(endpoint.hostname, endpoint.port, timeout=2)


@contextmanager
def acquired(lock):
    while not lock.acquire():
        # Each attempt grants a lease.
        lock.lease.revoke()
        time.sleep(0.3)
    try:
        yield
    finally:
        lock.release()


print("started")
steps_done = 0
while steps_done < STEPS:
    # The TTL exceeds the request timeouts and the step together, so the lease needs no keepalive.
    lock = etcd.lock("batch", ttl=8)
    try:
        with lock if HAS_BUG else acquired(lock):
            print("locked")
            time.sleep(1.5)
            steps_done += 1
            print("unlocking")
    except Etcd3Exception as error:
        print(repr(error), file=sys.stderr)
    time.sleep(0.5)
