package io.github.wheelmq.junit5;

import com.google.gson.JsonObject;
import java.time.Duration;
import java.time.Instant;
import java.util.Optional;
import java.util.function.BooleanSupplier;
import java.util.logging.Logger;

/**
 * The server's message clock. Delays and retries use it; sockets, long polls and heartbeats use real time. A server
 * without a virtual clock reports the machine's time and refuses to advance.
 *
 * <p>Before each step, the clock waits for the work that connected clients owe: running listeners, retry requests,
 * acknowledgements, commits and responses to transaction checks. The wait is bounded; see {@link Moved#warning()}.
 */
public final class VirtualClock {
    private static final Logger LOG = Logger.getLogger(WheelMQ.class.getName());
    private static final Duration PATIENCE = Duration.ofSeconds(10);

    private final TestApi api;

    VirtualClock(TestApi api) {
        this.api = api;
    }

    /**
     * Returns the clock's time.
     *
     * @return the instant
     */
    public Instant now() {
        return state().now();
    }

    /**
     * Returns the clock's time and its pending messages.
     *
     * @return the state
     */
    public ClockState state() {
        return api.get("/test/clock", ClockState.class);
    }

    /**
     * Advances the clock. When this returns, every message that became due is in its topic, in due order, and push
     * consumers have handled it. A duration of zero only waits for the clients.
     *
     * @param duration how far, in virtual time
     * @return the result
     */
    public Moved advance(Duration duration) {
        JsonObject body = new JsonObject();
        body.addProperty("ms", duration.toMillis());
        return move("advance", body);
    }

    /**
     * Advances the clock without waiting for clients, for example to time out a transaction whose checker is blocked.
     *
     * @param duration how far, in virtual time
     * @return the result
     */
    public Moved advanceWithoutWaiting(Duration duration) {
        return move("advance?wait=false&ms=" + duration.toMillis(), null);
    }

    /**
     * Advances the clock to the next due time.
     *
     * @return the result
     * @throws WheelMQException of kind {@code nothing-pending} when nothing waits
     */
    public Moved advanceToNext() {
        return move("advance-to-next", null);
    }

    /**
     * Advances the clock from one due time to the next until a condition holds. It waits for clients before each
     * step, so a failing consumer runs through all its retries.
     *
     * @param condition evaluated by the server
     * @param limit the virtual time that it may take
     * @return the result
     * @throws WheelMQException of kind {@code limit} when it does not hold by then, {@code busy} when clients do not finish
     */
    public Moved advanceUntil(Until condition, Duration limit) {
        JsonObject body = new JsonObject();
        body.add("until", condition.json());
        body.addProperty("limit", limit.toMillis());
        return move("advance-until", body);
    }

    /**
     * Calls {@link #advanceUntil(BooleanSupplier, Duration, Duration)} with a patience of ten seconds.
     *
     * @param condition evaluated between steps, by the calling thread
     * @param limit the virtual time that it may take
     * @return the result
     */
    public Moved advanceUntil(BooleanSupplier condition, Duration limit) {
        return advanceUntil(condition, limit, PATIENCE);
    }

    /**
     * Advances the clock from one due time to the next until the test's own condition holds. It waits for clients
     * before each step.
     *
     * @param condition evaluated between steps, by the calling thread
     * @param limit the virtual time that it may take
     * @param patience the real time that the application's own threads have, when no message waits, to make it hold or
     *     to send another
     * @return the result
     * @throws WheelMQException of kind {@code limit} when it does not hold by then, {@code nothing-pending} when nothing
     *     is left that could make it hold, {@code busy} when clients do not finish
     */
    public Moved advanceUntil(BooleanSupplier condition, Duration limit, Duration patience) {
        Moved total = new Moved(now());
        Long idleSince = null;
        while (!holdsOnceClientsFinish(condition, total)) {
            Optional<Moved> step = stepWithin(limit.minus(total.by()));
            if (step.isPresent()) {
                total.add(step.get());
                idleSince = null;
            } else if (idleSince == null) {
                idleSince = System.nanoTime();
            } else if (System.nanoTime() - idleSince < patience.toNanos()) {
                pause();
            } else {
                throw new WheelMQException("nothing-pending", "the condition does not hold, and nothing waits that could change it");
            }
        }
        return total;
    }

    /**
     * Makes the clock advance to the next due time whenever nothing is in flight.
     *
     * @param on false to stop it
     */
    public void autoSkip(boolean on) {
        api.put("/test/clock/auto-skip?on=" + on);
    }

    private Moved move(String route, JsonObject body) {
        Moved moved = api.post("/test/clock/" + route, body, Moved.class);
        moved.warning().ifPresent(LOG::warning);
        return moved;
    }

    /** Advances to the next due time. The result is empty if nothing is pending. */
    private Optional<Moved> stepWithin(Duration limit) {
        try {
            return Optional.of(move("advance-to-next?limit=" + Math.max(0, limit.toMillis()), null));
        } catch (WheelMQException e) {
            if (e.kind().equals("nothing-pending")) {
                return Optional.empty();
            }
            throw e;
        }
    }

    private boolean holdsOnceClientsFinish(BooleanSupplier condition, Moved total) {
        Moved waited = advance(Duration.ZERO);
        total.add(waited);
        if (waited.warning().isPresent()) {
            // The test may be blocking a listener on purpose. If not, the listener gets the server's full timeout.
            if (condition.getAsBoolean()) {
                return true;
            }
            letClientsFinish();
        }
        return condition.getAsBoolean();
    }

    /** Fails with the kind "busy" if a consumer does not finish. */
    private void letClientsFinish() {
        try {
            advanceUntil(Until.idle(), Duration.ZERO);
        } catch (WheelMQException e) {
            if (!e.kind().equals("limit")) {
                throw e;
            }
        }
    }

    private static void pause() {
        try {
            Thread.sleep(10);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new WheelMQException("interrupted", "interrupted while advancing the clock", e);
        }
    }
}
