"""The methods of WheelMQ, against a real server."""

from datetime import timedelta
from typing import Any

import pytest
from wheelmq_pytest import WheelMQ, WheelMQError

TWO_HOURS = 18  # a delay level


def send(server: WheelMQ, **fields: object) -> None:
    server.request("POST", "messages", {"topic": "orders", "text": "订单"} | fields)


def test_messages(wheelmq: WheelMQ) -> None:
    wheelmq.create_topic("a|b%41")
    send(wheelmq, topic="a|b%41", tags="paid", keys="k1 k2", properties={"shop": "7"})

    [message] = wheelmq.messages("a|b%41")
    assert (message.text, message.tag, message.keys) == ("订单", "paid", ["k1", "k2"])
    assert message.properties["shop"] == "7"
    assert "a|bA" not in wheelmq.request("GET", "topics")["topics"]


def test_advance_delivers_at_the_due_time(wheelmq: WheelMQ) -> None:
    send(wheelmq, delayLevel=TWO_HOURS)

    wheelmq.advance(timedelta(hours=2, milliseconds=-1))
    assert (len(wheelmq.pending()), len(wheelmq.messages("orders"))) == (1, 0)

    wheelmq.advance("1ms")
    assert (len(wheelmq.pending()), len(wheelmq.messages("orders"))) == (0, 1)


@pytest.mark.parametrize(
    ("duration", "reason"),
    [(30, "no unit"), ("30", "no unit"), ("soon", "400"), (timedelta(-1), "400")],
)
def test_advance_rejects(wheelmq: WheelMQ, duration: Any, reason: str) -> None:
    with pytest.raises(WheelMQError, match=reason):
        wheelmq.advance(duration)


def test_clear(wheelmq: WheelMQ) -> None:
    send(wheelmq)
    send(wheelmq, delayLevel=TWO_HOURS)
    wheelmq.request("POST", "faults", {"diskFull": True})

    wheelmq.clear()
    send(wheelmq, text="after")
    wheelmq.advance("3h")

    assert [message.text for message in wheelmq.messages("orders")] == ["after"]


def test_misspelled_topic_is_not_an_empty_list(wheelmq: WheelMQ) -> None:
    with pytest.raises(WheelMQError, match="404"):
        wheelmq.messages("odrers")


def test_list_is_not_truncated(
    wheelmq: WheelMQ, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr("wheelmq_pytest._server.MAX_MESSAGES", 1)
    send(wheelmq)
    assert len(wheelmq.messages("orders")) == 1

    send(wheelmq)
    with pytest.raises(WheelMQError, match="more than 1"):
        wheelmq.messages("orders")
