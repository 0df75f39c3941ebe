package io.github.wheelmq.junit5;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.time.Duration;
import java.util.Collections;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.locks.LockSupport;
import org.apache.rocketmq.client.exception.MQClientException;
import org.apache.rocketmq.client.producer.LocalTransactionState;
import org.apache.rocketmq.client.producer.TransactionMQProducer;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/** Clearing and advancing with slow clients that stay connected from one test to the next. */
@WheelMQTest(virtualClock = true, topics = "orders:1")
class RunningClientsTest {
    private static final Duration HOUR = Duration.ofHours(1);
    private static final Clients CLIENTS = new Clients();
    private static final List<String> HANDLED = new CopyOnWriteArrayList<>();
    private static final AtomicInteger CHECKS = new AtomicInteger();
    private static TransactionMQProducer producer;

    @BeforeAll
    static void connect(WheelMQ mq) throws MQClientException {
        CLIENTS.consumer(mq.nameServer(), "billing", "orders", message -> {
            work();
            return HANDLED.add(Clients.text(message));
        });
        producer = CLIENTS.undecidedProducer(mq.nameServer(), () -> {
            work();
            CHECKS.incrementAndGet();
            return LocalTransactionState.COMMIT_MESSAGE;
        });
    }

    @AfterAll
    static void shutdown() {
        CLIENTS.close();
    }

    @BeforeEach
    void openTransaction(WheelMQ mq) throws MQClientException {
        mq.clear();
        HANDLED.clear();
        CHECKS.set(0);
        producer.sendMessageInTransaction(Clients.message("orders", "paid"), null);
    }

    @Test
    void advance_waitsForTheCheckAndTheListener(WheelMQ mq) {
        assertCommitted(mq.clock().advance(HOUR));
    }

    @Test
    void serverCondition_waitsForTheCheck(WheelMQ mq) {
        assertCommitted(mq.clock().advanceUntil(Until.consumed("billing", 1), HOUR));
    }

    @Test
    void ownCondition_waitsForTheCheckAndTheListener(WheelMQ mq) {
        assertCommitted(mq.clock().advanceUntil(() -> !mq.messages("orders").isEmpty(), HOUR));
    }

    @Test
    void ownCondition_stopsBeforeACheckBeyondItsLimit(WheelMQ mq) {
        WheelMQException e = assertThrows(WheelMQException.class, () -> mq.clock().advanceUntil(() -> false, Duration.ofSeconds(1)));
        assertEquals("limit", e.kind());
        assertEquals(0, CHECKS.get());
    }

    @Test
    void autoSkip_waitsForTheCheck(WheelMQ mq) {
        mq.clock().autoSkip(true);
        mq.awaitConsumed("billing", 1, Duration.ofMinutes(1));
        assertEquals(1, CHECKS.get());
    }

    @Test
    void blockedChecker_isReportedAndCanBeTimedOut() throws MQClientException {
        CompletableFuture<LocalTransactionState> blocked = new CompletableFuture<>();
        try (WheelMQ mq = WheelMQ.builder().virtualClock().topic("orders", 1).start(); Clients clients = new Clients()) {
            clients.undecidedProducer(mq.nameServer(), blocked::join).sendMessageInTransaction(Clients.message("orders", "x"), null);

            String warning = mq.clock().advance(Duration.ofMinutes(1)).warning().orElse("no warning");
            assertTrue(warning.contains("undecided"), warning);

            assertEquals(Optional.empty(), mq.clock().advanceWithoutWaiting(HOUR).warning());
            assertEquals(1, mq.messages("TRANS_CHECK_MAX_TIME_TOPIC").size());
        } finally {
            blocked.complete(LocalTransactionState.UNKNOW);
        }
    }

    @Test
    void clear_removesTheStateAndKeepsOffsetsRising(WheelMQ mq) {
        long offset = mq.produce("orders", "earlier").queueOffset();
        mq.produce(Outgoing.to("orders", "delayed").delayLevel(5));
        mq.faults().add(Fault.diskFull());

        mq.clear();
        HANDLED.clear();

        assertEquals(offset + 1, mq.produce("orders", "later").queueOffset());
        mq.clock().advance(HOUR);
        assertEquals(Collections.singletonList("later"), HANDLED);
        assertEquals(1, mq.messages("orders").size());
        assertEquals(1, mq.consumed("billing"));
    }

    @Test
    void clear_keepsTheAutoSkipOfTheSettings() {
        try (WheelMQ mq = WheelMQ.builder().autoSkip().start()) {
            mq.clear();
            assertTrue(mq.clock().state().autoSkip());
        }
    }

    private static void assertCommitted(Moved moved) {
        assertEquals(Optional.empty(), moved.warning());
        assertEquals(1, CHECKS.get());
        assertEquals(Collections.singletonList("paid"), HANDLED);
    }

    /** Takes long enough that a clock that does not wait would outrun the client. */
    private static void work() {
        LockSupport.parkNanos(TimeUnit.MILLISECONDS.toNanos(50));
    }
}
