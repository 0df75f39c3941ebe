"""The fixtures, in pytest sessions of their own."""

import pytest


def test_each_xdist_worker_has_one_server_that_is_cleared(
    pytester: pytest.Pytester,
) -> None:
    pytester.makepyfile("""
        import pathlib, pytest

        @pytest.mark.parametrize("text", "abc")
        def test_send(wheelmq, worker_id, text):
            wheelmq.request("POST", "messages", {"topic": "orders", "text": text})
            assert [message.text for message in wheelmq.messages("orders")] == [text]
            pathlib.Path(f"{worker_id}-{text}.address").write_text(wheelmq.endpoints)
    """)

    pytester.runpytest_subprocess("-n2", "--dist=each").assert_outcomes(passed=6)

    assert len({file.read_text() for file in pytester.path.glob("*.address")}) == 2


def test_failure_shows_the_last_requests(pytester: pytest.Pytester) -> None:
    pytester.makepyfile("def test_fails(wheelmq): assert False")

    result = pytester.runpytest_subprocess()

    result.assert_outcomes(failed=1)
    result.stdout.fnmatch_lines(["*WheelMQ's last requests*"])


def test_no_server_starts_without_the_fixtures(
    pytester: pytest.Pytester, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv("WHEELMQ_BIN", "absent")
    pytester.makepyfile("def test_unrelated(): pass")

    pytester.runpytest_subprocess().assert_outcomes(passed=1)
