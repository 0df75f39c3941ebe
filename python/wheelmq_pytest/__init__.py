"""A RocketMQ-compatible test server with a virtual clock, for pytest."""

from ._errors import WheelMQError, WheelMQWarning
from ._message import Message
from ._server import WheelMQ

__all__ = ["Message", "WheelMQ", "WheelMQError", "WheelMQWarning"]
