class WheelMQError(Exception):
    """The server did not start, did not respond, or rejected a request."""


class WheelMQWarning(UserWarning):
    """The clock advanced although a client had not finished its work."""
