"""Counts with redis-py while primaries change and slots move.

test/clients/counters.sh describes its arguments and its output.
"""

import sys
import threading
import time

import redis

mode, addresses, prefix = sys.argv[1:]
addresses = [(host, int(port)) for host, port in (a.split(":") for a in addresses.split(","))]
if mode == "cluster":
    client = redis.RedisCluster(startup_nodes=[redis.cluster.ClusterNode(*a) for a in addresses])
elif mode == "sentinel":
    client = redis.Sentinel(addresses).master_for("kevy", db=1)
else:
    client = redis.Redis(*addresses[0], db=1)


def report(*words):
    sys.stdout.write(" ".join(map(str, words)) + "\n")
    sys.stdout.flush()


def count(key, incr):
    """Increments a key for ever, and reports what an application would notice."""
    last, at = 0, time.monotonic()
    while True:
        try:
            n = incr(key)
        except (redis.RedisError, redis.exceptions.RedisClusterException) as err:
            report("error", err)
            time.sleep(0.01)
            continue
        if n <= last:
            report("lost", key, last, n)
        elif n > last + 1:
            report("twice", key, last, n)
        if (pause := round((time.monotonic() - at) * 1000)) >= 10:
            report("pause", pause)
        last, at = n, time.monotonic()


def incr_and_get(transaction):
    return lambda key: client.pipeline(transaction).incr(key).get(key).execute()[0]


for i, incr in enumerate([client.incr, client.incr, incr_and_get(False), incr_and_get(True)]):
    threading.Thread(target=count, args=(f"{prefix}{i}", incr)).start()
