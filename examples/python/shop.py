"""An order service that closes unpaid orders after 30 minutes and bills paid ones.

This is ordinary RocketMQ client code. Only its tests know about WheelMQ.
"""

import math
import time
from collections.abc import Callable
from dataclasses import dataclass
from typing import Literal, Protocol

from rocketmq import (
    ClientConfiguration,
    ConsumeResult,
    Credentials,
    FilterExpression,
    Message,
    MessageListener,
    Producer,
    PushConsumer,
    TransactionChecker,
    TransactionResolution,
)

TIMEOUT_TOPIC = "order-timeout"
PAID_TOPIC = "order-paid"
CLOSING_GROUP = "closing"
BILLING_GROUP = "billing"
SECONDS_TO_PAY = 30 * 60

State = Literal["placed", "cancelled", "closed", "billed"]


class Payments(Protocol):
    """An external payment provider."""

    def charge(self, order_id: str) -> bool:
        """Return false if the payment is declined."""

    def is_charged(self, order_id: str) -> bool:
        """Look up the result of a charge, waiting if it is still in progress."""

    def send_invoice(self, order_id: str) -> None:
        """Send the invoice, unless it has been sent before."""


@dataclass
class Order:
    recall_handle: str  # identifies the pending timeout message
    state: State = "placed"


class Shop:
    def __init__(self, endpoints: str, payments: Payments) -> None:
        self.orders: dict[str, Order] = {}  # stands in for a database
        self._payments = payments
        config = ClientConfiguration(endpoints, Credentials())
        self._producer = Producer(
            config, [TIMEOUT_TOPIC, PAID_TOPIC], PaymentChecker(payments)
        )
        self._clients = [
            self._producer,
            consumer(config, CLOSING_GROUP, TIMEOUT_TOPIC, self._close_if_unpaid),
            consumer(config, BILLING_GROUP, PAID_TOPIC, self._bill),
        ]

    def start(self) -> None:
        for client in self._clients:
            client.startup()

    def stop(self) -> None:
        for client in self._clients:
            client.shutdown()

    def state(self, order_id: str) -> State:
        return self.orders[order_id].state

    def place(self, order_id: str) -> None:
        """Create an order and schedule its timeout."""
        timeout = order_message(TIMEOUT_TOPIC, order_id)
        timeout.delivery_timestamp = math.ceil(time.time()) + SECONDS_TO_PAY
        receipt = self._producer.send(timeout)
        self.orders[order_id] = Order(receipt.recall_handle)

    def cancel(self, order_id: str) -> None:
        """Cancel an order and recall its timeout."""
        order = self.orders[order_id]
        self._producer.recall_message(TIMEOUT_TOPIC, order.recall_handle)
        order.state = "cancelled"

    def pay(self, order_id: str) -> None:
        """Charge the customer, and publish the payment only if that succeeds."""
        transaction = self._producer.begin_transaction()
        self._producer.send(order_message(PAID_TOPIC, order_id), transaction)
        # If this raises, the transaction stays open until the broker asks PaymentChecker.
        if self._payments.charge(order_id):
            transaction.commit()
        else:
            transaction.rollback()

    def _close_if_unpaid(self, order_id: str) -> None:
        order = self.orders[order_id]
        if order.state == "placed" and not self._payments.is_charged(order_id):
            order.state = "closed"

    def _bill(self, order_id: str) -> None:
        self._payments.send_invoice(order_id)
        self.orders[order_id].state = "billed"


@dataclass
class PaymentChecker(TransactionChecker):  # type: ignore[misc]  # the client is untyped
    """Resolves a transaction that was neither committed nor rolled back."""

    payments: Payments

    def check(self, message: Message) -> TransactionResolution:
        if self.payments.is_charged(message.body.decode()):
            return TransactionResolution.COMMIT
        return TransactionResolution.ROLLBACK


@dataclass
class OrderListener(MessageListener):  # type: ignore[misc]  # the client is untyped
    """Passes an order's ID to a handler. If that raises, the message is retried."""

    handle: Callable[[str], None]

    def consume(self, message: Message) -> ConsumeResult:
        self.handle(message.body.decode())
        return ConsumeResult.SUCCESS


def consumer(
    config: ClientConfiguration, group: str, topic: str, handle: Callable[[str], None]
) -> PushConsumer:
    return PushConsumer(
        config, group, OrderListener(handle), {topic: FilterExpression()}
    )


def order_message(topic: str, order_id: str) -> Message:
    message = Message()
    message.topic = topic
    message.body = order_id.encode()
    return message
