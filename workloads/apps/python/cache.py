"""A cache of the keys under config/, which lists them and then watches from the revision of the list.

With BUG=on, it expects a broken watch to raise an error or to end. In etcd3gw 2.8.0 the error stays in a background
thread, and the iterator blocks forever.
"""

import json
import os
import sys
import threading
import time
from urllib.parse import urlsplit

import etcd3gw
from etcd3gw.exceptions import Etcd3Exception
from requests import RequestException

RESYNC_SECONDS = 5
HAS_BUG = os.environ.get("BUG") == "on"
endpoint = urlsplit(sys.argv[1])
etcd = etcd3gw.client(endpoint.hostname, endpoint.port, timeout=2)


def log(event, **fields):
    print(json.dumps({"event": event, **fields}))


def follow():
    """Fills the cache, and keeps it current until the watch ends."""
    # etcd3gw does not return the revision of a list, so the revision is chosen first.
    revision = int(etcd.status()["header"]["revision"])
    listed = etcd.get("config/", range_end="config0", revision=revision, metadata=True)
    log("loaded", entries={kv["key"].decode(): value.decode() for value, kv in listed})

    events, cancel = etcd.watch_prefix("config/", start_revision=revision + 1)
    if not HAS_BUG:
        # A dead watch looks like a quiet one, so each is replaced after a while.
        threading.Timer(RESYNC_SECONDS, cancel).start()
    for event in events:
        kv = event["kv"]
        log(event.get("type", "PUT"), key=kv["key"].decode(), value=kv.get("value", b"").decode())


while True:
    try:
        follow()
    except (Etcd3Exception, RequestException) as error:
        log("error", message=repr(error))
        time.sleep(1)
