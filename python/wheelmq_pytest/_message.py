from base64 import b64decode
from dataclasses import dataclass
from typing import Any

from ._errors import WheelMQError


@dataclass(frozen=True)
class Message:
    """A message that the server has stored."""

    topic: str
    message_id: str
    body: bytes
    tag: str | None
    keys: list[str]
    properties: dict[str, str]

    @property
    def text(self) -> str:
        """The body, decoded as UTF-8."""
        return self.body.decode()


def parse_message(fields: dict[str, Any]) -> Message:
    """Convert a message of the test API."""
    if fields.get("compressed"):
        raise WheelMQError(
            f"cannot decompress message {fields['msgId']}: it is corrupt or too large"
        )
    return Message(
        topic=fields["topic"],
        message_id=fields["msgId"],
        body=b64decode(fields["body"]),
        tag=fields.get("tags"),
        keys=fields.get("keys", "").split(),
        properties=fields.get("properties", {}),
    )
