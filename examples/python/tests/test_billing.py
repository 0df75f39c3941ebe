"""A failed invoice is retried 16 times, over almost five hours."""

from unittest.mock import Mock

from shop import BILLING_GROUP, Shop
from wheelmq_pytest import WheelMQ


def test_failed_invoice_is_retried(
    shop: Shop, payments: Mock, wheelmq: WheelMQ
) -> None:
    payments.send_invoice.side_effect = [ConnectionError, None]
    shop.place("order-1")
    shop.pay("order-1")

    wheelmq.advance("1m")

    assert payments.send_invoice.call_count == 2
    assert shop.state("order-1") == "billed"


def test_last_failure_makes_a_dead_letter(
    shop: Shop, payments: Mock, wheelmq: WheelMQ
) -> None:
    payments.send_invoice.side_effect = ConnectionError
    shop.place("order-1")
    shop.pay("order-1")

    wheelmq.advance("1d")

    assert payments.send_invoice.call_count == 17
    assert [m.text for m in wheelmq.dead_letters(BILLING_GROUP)] == ["order-1"]
