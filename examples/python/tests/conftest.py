"""Clients are slow to connect, so all tests share one shop and one server."""

from collections.abc import Iterator
from unittest.mock import Mock

import pytest
from shop import BILLING_GROUP, CLOSING_GROUP, PAID_TOPIC, TIMEOUT_TOPIC, Payments, Shop
from wheelmq_pytest import WheelMQ


@pytest.fixture(scope="session")
def payments() -> Mock:
    return Mock(spec=Payments)


@pytest.fixture(scope="session")
def shop(wheelmq_server: WheelMQ, payments: Mock) -> Iterator[Shop]:
    wheelmq_server.create_topic(TIMEOUT_TOPIC, "DELAY")
    wheelmq_server.create_topic(PAID_TOPIC, "TRANSACTION")
    wheelmq_server.create_group(CLOSING_GROUP)
    wheelmq_server.create_group(BILLING_GROUP)
    shop = Shop(wheelmq_server.endpoints, payments)
    shop.start()
    yield shop
    shop.stop()


@pytest.fixture(autouse=True)
def clean_state(wheelmq: WheelMQ, shop: Shop, payments: Mock) -> None:
    # The wheelmq fixture has cleared the server, so no listener is running now.
    shop.orders.clear()
    payments.reset_mock(side_effect=True)
    payments.charge.return_value = True
    payments.is_charged.return_value = False
