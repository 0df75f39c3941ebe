package io.github.wheelmq.junit5;

import java.time.Duration;
import java.time.Instant;
import java.util.Optional;

/** The result of advancing the clock. */
public final class Moved {
    private long fromMs;
    private long nowMs;
    private int steps;
    private long delivered;
    private String warning;

    /** Creates an advance of length zero. */
    Moved(Instant now) {
        fromMs = now.toEpochMilli();
        nowMs = fromMs;
    }

    /** Adds a later advance to this one. */
    void add(Moved later) {
        nowMs = later.nowMs;
        steps += later.steps;
        delivered += later.delivered;
        if (warning == null) {
            warning = later.warning;
        }
    }

    /**
     * Returns the time before the advance.
     *
     * @return the instant
     */
    public Instant from() {
        return Instant.ofEpochMilli(fromMs);
    }

    /**
     * Returns the time after the advance.
     *
     * @return the instant
     */
    public Instant now() {
        return Instant.ofEpochMilli(nowMs);
    }

    /**
     * Returns the length of the advance.
     *
     * @return the virtual time that has passed
     */
    public Duration by() {
        return Duration.ofMillis(nowMs - fromMs);
    }

    /**
     * Returns the number of due times at which the clock stopped.
     *
     * @return how many
     */
    public int steps() {
        return steps;
    }

    /**
     * Returns the number of messages that became due.
     *
     * @return how many
     */
    public long delivered() {
        return delivered;
    }

    /**
     * Describes a client that did not respond in time, so that the clock advanced without it. The warning is also logged.
     *
     * @return empty if all clients responded
     */
    public Optional<String> warning() {
        return Optional.ofNullable(warning);
    }

    @Override
    public String toString() {
        return "by " + by() + " to " + now() + " in " + steps + " steps, " + delivered + " delivered";
    }
}
