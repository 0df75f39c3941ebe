package io.github.wheelmq.junit5;

import java.util.function.Supplier;

/** The diagnostics printed when a test fails. */
final class FailureReport {
    private FailureReport() {
    }

    static String of(String test, WheelMQ server) {
        return "WheelMQ when \"" + test + "\" failed: " + orError(() -> server.clock().state().toString())
            + "\nlast exchanges:\n" + orError(server::exchanges).trim()
            + "\nwarnings:\n" + server.process().log().warnings();
    }

    /** A crashed server must not hide why the test failed. */
    private static String orError(Supplier<String> part) {
        try {
            return part.get();
        } catch (WheelMQException e) {
            return "(" + e.getMessage() + ")";
        }
    }
}
