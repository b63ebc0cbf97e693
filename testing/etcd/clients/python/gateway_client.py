"""Uses etcd3gw (JSON over HTTP): tries each operation once, then works until its input is closed."""

import sys
import time
from collections.abc import Iterator
from threading import Thread

import etcd3gw

from tally import Tally, expect


def main(endpoints: str, prefix: str) -> None:
    host, port = endpoints.split(",")[0].split(":")
    client = etcd3gw.client(host=host, port=int(port))
    try_all(client, prefix + "try/")
    work(client, prefix)


def try_all(client: etcd3gw.Etcd3Client, prefix: str) -> None:
    """Ends the program if an answer is wrong."""
    client.put(prefix + "a", "1")
    client.put(prefix + "b", "2")
    expect(client.get(prefix + "a"), [b"1"])
    expect([value for value, _ in client.get_prefix(prefix)], [b"1", b"2"])
    expect(client.delete(prefix + "b"), True)

    events, cancel = client.watch(prefix + "a")
    expect(client.replace(prefix + "a", "1", "2"), True)
    expect(next(events)["kv"]["value"], b"2")
    # This client parses each HTTP chunk as one message.
    for size in (50_000, 1_000_000):
        client.put(prefix + "a", "x" * size)
        expect(len(next(events)["kv"]["value"]), size)
    cancel()

    lease = client.lease(60)
    client.put(prefix + "leased", "x", lease=lease)
    expect(lease.refresh(), 60)
    lease.revoke()
    expect(client.get(prefix + "leased"), [])


def work(client: etcd3gw.Etcd3Client, prefix: str) -> None:
    """Counts errors. It repeats nothing by itself."""
    tally = Tally()
    client.put(prefix + "counter", "0")
    lease = client.lease(5)
    client.put(prefix + "alive", "x", lease=lease)
    events, cancel = client.watch(prefix + "watched")
    Thread(target=collect_events, args=(events, tally), daemon=True).start()
    while tally.is_running():
        tally.puts += 1
        with tally.answer("put"):
            client.put(prefix + "watched", str(tally.puts))
        with tally.answer("get"):
            expect(client.get(prefix + "alive"), [b"x"])
        with tally.answer("keep-alive"):
            expect(lease.refresh(), 5)
        lock = client.lock(prefix + "lock", ttl=10)
        with tally.answer("lock"):
            expect(lock.acquire(), True)
        with tally.answer("transaction"):
            before, after = str(tally.increments), str(tally.increments + 1)
            expect(client.replace(prefix + "counter", before, after), True)
            tally.increments += 1
        with tally.answer("unlock"):
            expect(lock.release(), True)
        time.sleep(0.01)
    tally.wait_for_events()
    cancel()
    tally.print()


def collect_events(events: Iterator, tally: Tally) -> None:
    for event in events:
        tally.events.append(int(event["kv"]["value"]))


main(sys.argv[1], sys.argv[2])
