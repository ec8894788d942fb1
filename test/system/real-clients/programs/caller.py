"""Makes steady calls with python-etcd3 or aetcd, as the argument says, and logs each one.

../plan.ts describes the variables and the lines. Both libraries take one endpoint and never retry. So with retries,
this program does what their users do: it has a client for each member, and repeats a failed call on the next one.
"""

import asyncio
import itertools
import json
import os
import sys
import time
from concurrent.futures import ThreadPoolExecutor
from urllib.parse import urlsplit

TIMEOUT = int(os.environ["TIMEOUT_MS"]) / 1000
INTERVAL = int(os.environ["INTERVAL_MS"]) / 1000
IS_PUT = os.environ["REQUEST"] == "put"
KEY = b"calls/python"
# This exceeds the number of calls that can wait at once.
THREADS_MAX = 200


def python_etcd3(url):
    # The library's generated code is too old for protobuf's native implementation.
    os.environ["PROTOCOL_BUFFERS_PYTHON_IMPLEMENTATION"] = "python"
    import etcd3

    etcd = etcd3.client(url.hostname, url.port, timeout=TIMEOUT)
    return lambda: asyncio.to_thread(lambda: etcd.put(KEY, b"value") if IS_PUT else etcd.get(KEY))


def asyncio_etcd(url):
    import aetcd

    etcd = aetcd.Client(url.hostname, url.port)
    # asyncio times out by cancelling the call, which has no gRPC deadline.
    return lambda: asyncio.wait_for(etcd.put(KEY, b"value") if IS_PUT else etcd.get(KEY), TIMEOUT)


async def call(senders):
    line = {"startMs": time.time_ns() // 1_000_000, "attempts": 0}
    for send in senders:
        line["attempts"] += 1
        try:
            await send()
            line["error"] = None
            break
        except Exception as error:
            line["error"] = repr(error)
    print(json.dumps(line), flush=True)


async def main():
    asyncio.get_running_loop().set_default_executor(ThreadPoolExecutor(THREADS_MAX))
    urls = [urlsplit(endpoint) for endpoint in os.environ["ETCD_ENDPOINTS"].split(",")]
    if os.environ["RETRIES"] == "off":
        urls = [urls[int(os.environ["FAULTLINE_INSTANCE"][-1]) - 1]]
    senders = [{"etcd3": python_etcd3, "aetcd": asyncio_etcd}[sys.argv[1]](url) for url in urls]
    # The event loop has only weak references to its tasks.
    waiting = set()
    start = time.monotonic()
    for number in itertools.count():
        await asyncio.sleep(start + number * INTERVAL - time.monotonic())
        first = number % len(senders)
        task = asyncio.create_task(call(senders[first:] + senders[:first]))
        waiting.add(task)
        task.add_done_callback(waiting.discard)


asyncio.run(main())
