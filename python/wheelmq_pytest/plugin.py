"""The fixtures and hooks that pytest loads."""

from collections.abc import Generator, Iterator

import pytest

from ._errors import WheelMQError
from ._server import WheelMQ

_SERVER = pytest.StashKey[WheelMQ]()


@pytest.fixture(scope="session")
def wheelmq_server() -> Iterator[WheelMQ]:
    """A server with a virtual clock for the whole session, or for each xdist worker."""
    with WheelMQ.start() as server:
        yield server


@pytest.fixture
def wheelmq(wheelmq_server: WheelMQ, request: pytest.FixtureRequest) -> WheelMQ:
    """The session's server, cleared before the test. Its clients stay connected."""
    wheelmq_server.clear()
    request.node.stash[_SERVER] = wheelmq_server
    return wheelmq_server


@pytest.hookimpl(wrapper=True)
def pytest_runtest_makereport(
    item: pytest.Item,
) -> Generator[None, pytest.TestReport, pytest.TestReport]:
    """Add the clients' last requests to the report of a failed test."""
    report = yield
    server = item.stash.get(_SERVER, None)
    if server and report.failed and report.when == "call":
        try:
            table = server.request("GET", "exchanges", format="text")
        except WheelMQError as error:
            table = str(error)
        report.sections.append(("WheelMQ's last requests", table))
    return report
