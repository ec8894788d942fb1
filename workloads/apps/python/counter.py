"""A job that adds its 30 orders to a shared total with compare-and-swap, and exits when it is done.

With BUG=on, it assumes that a request that ended in an error had no effect, and so can count an order twice.
"""

import os
import sys
import time
from base64 import b64encode
from urllib.parse import urlsplit

import etcd3gw
from etcd3gw.exceptions import Etcd3Exception

ORDERS = 30
TOTAL = "orders/total"
HAS_BUG = os.environ.get("BUG") == "on"
endpoint = urlsplit(sys.argv[1])
etcd = etcd3gw.client(endpoint.hostname, endpoint.port, timeout=2)


def encode(value):
    return b64encode(str(value).encode()).decode()


def put(key, value):
    return {"request_put": {"key": encode(key), "value": encode(value)}}


def try_to_count(order):
    """Returns whether the order has been counted, by this attempt or an earlier one."""
    receipt = f"orders/counted/{os.environ['FAULTLINE_INSTANCE']}/{order}"
    # The total is read first, so an earlier attempt that commits after the receipt was read fails the comparison.
    [(total, kv)] = etcd.get(TOTAL, metadata=True) or [(0, {"mod_revision": 0})]
    if not HAS_BUG and etcd.get(receipt):
        return True
    unchanged = {"key": encode(TOTAL), "target": "MOD", "result": "EQUAL", "mod_revision": kv["mod_revision"]}
    response = etcd.transaction({"compare": [unchanged], "success": [put(TOTAL, int(total) + 1), put(receipt, "yes")]})
    return response.get("succeeded", False)


print("started")
orders_counted = 0
while orders_counted < ORDERS:
    try:
        if try_to_count(orders_counted):
            orders_counted += 1
    except Etcd3Exception as error:
        print(repr(error), file=sys.stderr)
    time.sleep(0.4)
