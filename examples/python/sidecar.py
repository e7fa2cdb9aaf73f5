#!/usr/bin/env python3
"""A program beside a selkie agent, written with the standard library alone.

    python3 sidecar.py /run/selkie/7946.sock web 8080 settings
    python3 sidecar.py https://10.0.0.5:7947 web 8080 settings --token-file app-token --ca-file api-ca.pem

This registers port 8080 as an instance of the service "web". It mirrors the members, the endpoints
of "web" and the map "settings", and prints a mirror as a line of JSON whenever that changes.
While the agent restarts or has not joined its cluster, each mirror keeps its last state.
"""

import argparse
import contextlib
import http.client
import json
import pathlib
import signal
import socket
import ssl
import sys
import threading
import time
import urllib.parse

parser = argparse.ArgumentParser()
parser.add_argument("agent", help="the path of the agent's socket, or its http:// or https:// URL")
parser.add_argument("service")
parser.add_argument("port")
parser.add_argument("map")
parser.add_argument("--token-file", type=pathlib.Path, help="the file with the app token, which a URL needs")
parser.add_argument("--ca-file", help="the CA of an https:// URL, in place of the system's")
ARGS = parser.parse_args()
SERVICE, PORT, MAP = ARGS.service, ARGS.port, ARGS.map
URL = urllib.parse.urlsplit(ARGS.agent)
if URL.scheme in ("http", "https") and not ARGS.token_file:
    parser.error("a URL needs --token-file")
if ARGS.ca_file and URL.scheme != "https":
    parser.error("--ca-file needs an https:// URL")
TLS = ssl.create_default_context(cafile=ARGS.ca_file) if URL.scheme == "https" else None

FAILURES = (OSError, http.client.HTTPException, ValueError)  # A line that breaks off is a ValueError.
printing = threading.Lock()


class UnixConnection(http.client.HTTPConnection):
    def connect(self):
        self.sock = socket.socket(socket.AF_UNIX)
        self.sock.settimeout(self.timeout)
        self.sock.connect(ARGS.agent)


def connection(timeout):
    if URL.scheme == "https":
        return http.client.HTTPSConnection(URL.netloc, timeout=timeout, context=TLS)
    if URL.scheme == "http":
        return http.client.HTTPConnection(URL.netloc, timeout=timeout)
    return UnixConnection("agent", timeout=timeout)


def headers():
    """Reads the token for each request, so that it can change while the program runs."""
    if not ARGS.token_file:
        return {}
    for line in map(str.strip, ARGS.token_file.read_text(encoding="utf-8-sig").splitlines()):
        if line and not line.startswith("#"):
            return {"Authorization": "Bearer " + line}
    raise ValueError(f"{ARGS.token_file} has no token")


@contextlib.contextmanager
def request(method, route, body, timeout):
    with contextlib.closing(connection(timeout)) as agent:
        agent.request(method, "/api/v1/" + route, body, headers())
        with agent.getresponse() as response:
            if response.status != 200:
                raise OSError(f"{response.status} {response.read().decode().strip()}")
            yield response


def post(route, **fields):
    try:
        with request("POST", route, json.dumps(fields), timeout=5) as response:
            response.read()
    except FAILURES as failure:
        say(f"{route}: {failure}", sys.stderr)


def stream(route, prefix=b""):
    """Yields the JSON values of a stream. The agent sends a line at least every 30 seconds."""
    with request("GET", route, None, timeout=45) as response:
        for line in response:
            if line.startswith(prefix) and line.strip():
                yield json.loads(line[len(prefix):])


def watch_members():
    members, complete = {}, False
    for event in stream("events", prefix=b"data: "):
        if event["kind"] == "snapshot":
            members, complete = {m["addr"]: m for m in event["members"]}, event.get("complete", True)
        elif event["kind"] == "forgotten":
            members.pop(event["addr"], None)
        elif event["kind"] not in ("message", "broadcast"):
            members[event["addr"]] = event
        if complete:
            yield {addr: {"name": m["name"], "state": m["state"], "tags": m["tags"]} for addr, m in members.items()}


def watch_endpoints():
    for endpoints in stream(f"services/{SERVICE}?watch=true"):
        yield [e["addr"] for e in endpoints]


def watch_map():
    entries = {}
    for batch in stream(f"maps/{urllib.parse.quote(MAP, safe='')}?watch=batches"):
        if batch["snapshot"]:
            entries = {}
        for entry in batch["entries"]:
            if entry.get("deleted"):
                entries.pop(entry["key"], None)
            else:
                entries[entry["key"]] = entry.get("value_text")  # Binary values are in "value", as base64.
        yield dict(entries)


def mirror(name, watch):
    """Prints each new state that watch yields, and starts watch again whenever it ends."""
    state, reason = None, None
    while True:
        try:
            for latest in watch():
                reason = None
                if latest != state:
                    state = latest
                    say(json.dumps({name: state}), sys.stdout)
        except FAILURES as failure:
            if str(failure) != reason:
                reason = str(failure)
                say(f"{name}: {reason}", sys.stderr)
        time.sleep(0.1)


def say(line, file):
    with printing:
        print(line, file=file, flush=True)


def main():
    signal.signal(signal.SIGTERM, lambda *_: sys.exit())
    for name, watch in ("members", watch_members), ("endpoints", watch_endpoints), ("map", watch_map):
        threading.Thread(target=mirror, args=(name, watch), daemon=True).start()
    try:
        while True:  # A renewal also registers the instance with an agent that has lost it.
            post("register", service=SERVICE, addr=PORT, ttl_seconds=10)
            time.sleep(1)
    finally:
        post("deregister", service=SERVICE, addr=PORT)
        printing.acquire()  # Python must not exit while another thread prints.


main()
