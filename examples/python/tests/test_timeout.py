"""Delayed messages close the orders that are not paid in time."""

from shop import TIMEOUT_TOPIC, Shop
from wheelmq_pytest import WheelMQ


def test_unpaid_order_is_closed_after_30_minutes(shop: Shop, wheelmq: WheelMQ) -> None:
    shop.place("order-1")

    wheelmq.advance("29m")
    assert shop.state("order-1") == "placed"

    wheelmq.advance("2m")
    assert shop.state("order-1") == "closed"


def test_paid_order_is_not_closed(shop: Shop, wheelmq: WheelMQ) -> None:
    shop.place("order-1")
    shop.pay("order-1")

    wheelmq.advance("1h")

    assert shop.state("order-1") == "billed"


def test_cancel_recalls_the_timeout(shop: Shop, wheelmq: WheelMQ) -> None:
    shop.place("order-1")
    shop.place("order-2")
    shop.cancel("order-1")

    wheelmq.advance("1h")

    assert [m.text for m in wheelmq.messages(TIMEOUT_TOPIC)] == ["order-2"]
    assert shop.state("order-1") == "cancelled"
