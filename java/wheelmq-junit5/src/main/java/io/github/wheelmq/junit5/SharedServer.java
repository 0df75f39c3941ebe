package io.github.wheelmq.junit5;

import java.util.concurrent.atomic.AtomicInteger;

/** A server with a reference count. It stops when the last test class or Spring context has released it. */
final class SharedServer {
    private final WheelMQ server;
    private final AtomicInteger references = new AtomicInteger(1);

    /** Starts a server. The caller holds the first reference. */
    SharedServer(Settings settings) {
        server = WheelMQ.start(settings);
    }

    WheelMQ server() {
        return server;
    }

    SharedServer retain() {
        references.incrementAndGet();
        return this;
    }

    void release() {
        if (references.decrementAndGet() == 0) {
            server.close();
        } else {
            // Spring closes cached contexts in a shutdown hook, when logging no longer works.
            server.logDifferences();
        }
    }
}
