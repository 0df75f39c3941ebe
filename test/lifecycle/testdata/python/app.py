"""An application on rocketmq-python-client. process_test.go describes its protocol."""

import os
import sys
import threading
import time
import traceback
from concurrent.futures import ThreadPoolExecutor

from rocketmq import (
    ClientConfiguration,
    ConsumeResult,
    Credentials,
    FilterExpression,
    Message,
    MessageListener,
    Producer,
    PushConsumer,
    SimpleConsumer,
)

DELAY_SECONDS = 5
# A simple consumer has no defaults for these.
BATCH = 32
INVISIBLE_SECONDS = 20


def report(what: str, text: str) -> None:
    # A single write keeps the lines of different threads apart.
    os.write(1, f"@ {what} {time.time_ns() // 1000} {text}\n".encode())


def send(producer: Producer, line: str) -> None:
    mode, topic, body, key = line.split()
    message = Message()
    message.topic = topic
    message.body = body.encode()
    if mode == "keyed":
        message.message_group = key
    elif mode == "delayed":
        # This client takes whole seconds. Rounding up would count as a pause.
        message.delivery_timestamp = int(time.time()) + DELAY_SECONDS
    try:
        if mode == "async":
            producer.send_async(message).result()
        else:
            producer.send(message)
    except Exception as error:  # noqa: BLE001 - the client's errors have no common base
        report("failed", f"{body} {error!r}".replace("\n", " "))
    else:
        report("sent", body)


def produce(config: ClientConfiguration, name: str) -> None:
    topics = [f"{name}-{kind}" for kind in ("concurrent", "ordered", "pull")]
    producer = Producer(config, topics)
    producer.startup()
    report("ready", "-")
    with ThreadPoolExecutor(max_workers=16) as threads:
        for line in sys.stdin:
            threads.submit(send, producer, line)
    producer.shutdown()


def process(message: Message) -> ConsumeResult:
    body = message.body.decode()
    if message.delivery_attempt == 1 and body.startswith("retried"):
        return ConsumeResult.FAILURE
    report("consumed", body)
    return ConsumeResult.SUCCESS


class Listener(MessageListener):  # type: ignore[misc]  # the client has no type hints
    def consume(self, message: Message) -> ConsumeResult:
        return process(message)


def poll(consumer: SimpleConsumer, stopping: threading.Event) -> None:
    while not stopping.is_set():
        try:
            for message in consumer.receive(BATCH, INVISIBLE_SECONDS) or []:
                process(message)
                consumer.ack(message)
        except Exception as error:  # noqa: BLE001
            print(f"poll: {error!r}", file=sys.stderr)
            time.sleep(0.1)


def consume(config: ClientConfiguration, name: str) -> None:
    pull = f"{name}-pull"
    simple = SimpleConsumer(config, pull, {pull: FilterExpression()})
    consumers = [simple] + [
        PushConsumer(config, topic, Listener(), {topic: FilterExpression()})
        for topic in (f"{name}-ordered", f"{name}-concurrent")
    ]
    for consumer in consumers:
        consumer.startup()
    stopping = threading.Event()
    loop = threading.Thread(target=poll, args=(simple, stopping))
    loop.start()
    report("ready", "-")
    sys.stdin.read()
    stopping.set()
    loop.join()
    for consumer in consumers:
        consumer.shutdown()


def main() -> int:
    role, server, name = sys.argv[1:]
    run = produce if role == "produce" else consume
    try:
        run(ClientConfiguration(server, Credentials()), name)
    except Exception:  # noqa: BLE001
        traceback.print_exc()
        return 1
    return 0


if __name__ == "__main__":
    os._exit(main())  # the client's threads would keep the process alive
