"""The plugin together with the published gRPC client."""

import os
import threading
from collections.abc import Iterator
from contextlib import contextmanager
from socketserver import StreamRequestHandler, TCPServer
from unittest import mock

import pytest
from rocketmq import ClientConfiguration, Credentials, Message, Producer
from wheelmq_pytest import WheelMQ, WheelMQWarning


@contextmanager
def connect(server: WheelMQ, checker: object = None) -> Iterator[Producer]:
    config = ClientConfiguration(server.endpoints, Credentials(), request_timeout=60)
    producer = Producer(config, ["orders"], checker)
    producer.startup()
    try:
        yield producer
    finally:
        producer.shutdown()


def order() -> Message:
    message = Message()
    message.topic = "orders"
    message.body = b"order-1"
    return message


@pytest.fixture
def proxied() -> Iterator[list[bytes]]:
    """Set http_proxy to a proxy that rejects every request, and collect the requests."""
    requests: list[bytes] = []

    class Reject(StreamRequestHandler):
        def handle(self) -> None:
            requests.append(self.rfile.readline())
            self.wfile.write(b"HTTP/1.0 502 Bad Gateway\r\n\r\n")

    with TCPServer(("127.0.0.1", 0), Reject) as proxy:
        threading.Thread(target=proxy.serve_forever, daemon=True).start()
        env = {k: v for k, v in os.environ.items() if not k.lower().endswith("_proxy")}
        env["http_proxy"] = f"http://127.0.0.1:{proxy.server_address[1]}"
        env["no_proxy"] = "example.com"
        with mock.patch.dict(os.environ, env, clear=True):
            yield requests
        proxy.shutdown()


def test_http_proxy_is_bypassed(proxied: list[bytes]) -> None:
    with WheelMQ.start() as server:
        server.create_topic("orders")
        with connect(server) as producer:
            producer.send(order())
        assert len(server.messages("orders")) == 1

    assert proxied == []
    assert os.environ["no_grpc_proxy"] == "example.com,127.0.0.1"


def test_unanswered_transaction_check() -> None:
    checker = mock.Mock()
    checker.check.side_effect = TimeoutError
    with WheelMQ.start() as server:
        server.create_topic("orders", "TRANSACTION")
        with connect(server, checker) as producer:
            producer.send(order(), producer.begin_transaction())
            with pytest.warns(WheelMQWarning):
                server.advance("1m")
            server.advance("1h", wait=False)
        assert len(server.messages("TRANS_CHECK_MAX_TIME_TOPIC")) == 1
