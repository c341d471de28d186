"""Fixtures for a cluster that `.ci/conformance -exec` has started, with a new closed app."""

import json
import os
import subprocess
import threading
import uuid
from dataclasses import dataclass
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path

import pytest

from starling import AppKey, AsyncServerAPI, Client, ServerAPI, StarlingError, api

ROOT = Path(__file__).resolve().parents[3]


def unique(name):
    return f"{name}-{uuid.uuid4().hex[:8]}"


@dataclass
class App:
    servers: list[str]
    ca: Path
    key: AppKey

    def env(self):
        """The environment of the README and the examples, without this checkout in the module path."""
        inherited = {name: value for name, value in os.environ.items() if name != "PYTHONPATH"}
        return inherited | {
            "CHAT_URL": self.servers[0],
            "CHAT_CA": str(self.ca),
            "CHAT_APP": self.key.app,
            "CHAT_KEY_ID": self.key.key_id,
            "CHAT_KEY_SECRET": self.key.secret,
        }


def edge_node(*args):
    command = [os.environ["STARLING_BIN"], "--context", os.environ["STARLING_CONTEXT"], *args]
    return subprocess.run(command, check=True, stdout=subprocess.PIPE, text=True).stdout


@pytest.fixture(scope="session")
def context():
    return json.loads(Path(os.environ["STARLING_CONTEXT"]).read_text())


@pytest.fixture(scope="session")
def new_app(context, tmp_path_factory):
    ca = tmp_path_factory.mktemp("ca") / "ca.crt"
    ca.write_text(context["ca"])

    def create():
        name = unique("shop")
        edge_node("apps", "create", name)
        [key] = json.loads(edge_node("apps", "keys", "create", name, "backend", "--json"))
        app = App([node["addr"] for node in context["nodes"]], ca, AppKey(name, "backend", key["secret"]))
        for server in app.servers:
            wait_for_key(app, server)
        return app

    return create


def wait_for_key(app, server):
    with ServerAPI(server, app.key.backend_token, ca=app.ca) as backend:
        while True:
            try:
                return backend.apps.get_app()
            except StarlingError as error:
                if error.code != "unauthenticated":
                    raise


@pytest.fixture(scope="session")
def app(new_app):
    return new_app()


@pytest.fixture
def backend(app):
    with ServerAPI(app.servers, app.key.backend_token, ca=app.ca) as backend:
        yield backend


@pytest.fixture
async def async_backend(app):
    async with AsyncServerAPI(app.servers, app.key.backend_token, ca=app.ca) as backend:
        yield backend


@pytest.fixture
def room(backend):
    """The ID of a new group of alice and bob."""
    name = unique("room")
    backend.rooms.create_room(room=name, access=api.Access.GROUP, act_as="alice", members=["bob"])
    return name


@pytest.fixture
async def connect(app):
    clients = []

    async def connect(user, **options):
        clients.append(Client(app.servers, lambda: app.key.token(user), ca=app.ca, **options))
        return await clients[-1].connect()

    yield connect
    for client in clients:
        await client.close()


@pytest.fixture
def serve():
    """Starts HTTP servers. `respond(request, body)` returns a status and a body, or None to drop the connection."""
    servers = []

    def serve(respond):
        class Handler(BaseHTTPRequestHandler):
            def do_POST(self):
                response = respond(self, self.rfile.read(int(self.headers["Content-Length"])))
                if response:
                    self.send_response(response[0])
                    self.send_header("Content-Length", str(len(response[1])))
                    self.end_headers()
                    self.wfile.write(response[1])

            def log_message(self, *_):
                pass

        server = ThreadingHTTPServer(("127.0.0.1", 0), Handler)
        servers.append(server)
        threading.Thread(target=server.serve_forever, args=(0.02,), daemon=True).start()
        return f"http://127.0.0.1:{server.server_port}"

    yield serve
    for server in servers:
        server.shutdown()
        server.server_close()


async def find(items, condition):
    async for item in items:
        if condition(item):
            return item
    raise AssertionError("the iterator ended")
