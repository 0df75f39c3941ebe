"""Transactional messages publish a payment if and only if the customer was charged."""

from unittest.mock import Mock

import pytest
from shop import PAID_TOPIC, Shop
from wheelmq_pytest import WheelMQ


def test_payment_is_committed(shop: Shop, wheelmq: WheelMQ) -> None:
    shop.place("order-1")
    shop.pay("order-1")

    wheelmq.wait_for_clients()

    assert [m.text for m in wheelmq.messages(PAID_TOPIC)] == ["order-1"]
    assert shop.state("order-1") == "billed"


def test_declined_payment_is_rolled_back(
    shop: Shop, payments: Mock, wheelmq: WheelMQ
) -> None:
    payments.charge.return_value = False
    shop.place("order-1")
    shop.pay("order-1")

    wheelmq.advance("1h")

    assert wheelmq.messages(PAID_TOPIC) == []
    assert shop.state("order-1") == "closed"


def test_transaction_check_finds_the_payment(
    shop: Shop, payments: Mock, wheelmq: WheelMQ
) -> None:
    # The provider charges the customer, but its response is lost.
    payments.charge.side_effect = TimeoutError
    payments.is_charged.return_value = True
    shop.place("order-1")
    with pytest.raises(TimeoutError):
        shop.pay("order-1")
    assert wheelmq.messages(PAID_TOPIC) == []

    wheelmq.advance("10m")

    payments.is_charged.assert_called_once_with("order-1")
    assert shop.state("order-1") == "billed"
