package io.github.wheelmq.junit5;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.time.Duration;
import java.util.Arrays;
import java.util.Collections;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import org.apache.rocketmq.client.exception.MQClientException;
import org.apache.rocketmq.client.producer.DefaultMQProducer;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

@WheelMQTest(virtualClock = true, topics = "orders:1", config = "flushDiskType=SYNC_FLUSH")
class RestartTest {
    private static final Clients CLIENTS = new Clients();
    private static DefaultMQProducer producer;

    @BeforeAll
    static void connect(WheelMQ mq) throws MQClientException {
        producer = CLIENTS.producer(mq.nameServer());
        producer.setRetryTimesWhenSendFailed(20);
    }

    @AfterAll
    static void shutdown() {
        CLIENTS.close();
    }

    @BeforeEach
    void empty(WheelMQ mq) {
        mq.reset();
    }

    @Test
    void restart_keepsMessagesAndClients(WheelMQ mq) throws Exception {
        List<String> got = new CopyOnWriteArrayList<>();
        CLIENTS.consumer(mq.nameServer(), "readers", "orders", message -> got.add(Clients.text(message)));
        producer.send(Clients.message("orders", "before"));
        mq.awaitConsumed("readers", 1, Duration.ofSeconds(60));
        mq.restart();
        producer.send(Clients.message("orders", "after"));
        mq.awaitConsumed("readers", 1, Duration.ofSeconds(60));
        assertTrue(got.containsAll(Arrays.asList("before", "after")), got.toString());
        assertEquals(2, mq.messages("orders").size());
    }

    @Test
    void kill_losesNothingThatWasSynced(WheelMQ mq) throws Exception {
        producer.send(Clients.message("orders", "synced before it was acknowledged"));
        mq.kill();
        assertEquals(1, mq.messages("orders").size());
        producer.send(Clients.message("orders", "goes on"));
        assertEquals(2, mq.messages("orders").size());
    }

    @Test
    void kill_mayLoseWhatWasNotSynced() throws Exception {
        try (WheelMQ async = WheelMQ.builder().topic("orders", 1).start()) {
            async.produce("orders", "acknowledged, perhaps not synced");
            async.kill();
            int left = async.messages("orders").size();
            System.out.println("MEASURED messages left of one after a kill under ASYNC_FLUSH: " + left);
            assertTrue(left <= 1);
        }
    }

    @Test
    void reset_forgetsMessagesAndKeepsTheTopicsAskedFor(WheelMQ mq) throws Exception {
        producer.send(Clients.message("orders", "forgotten"));
        mq.produce(Outgoing.to("orders", "forgotten too").delayLevel(18));
        mq.reset();
        assertEquals(Collections.emptyList(), mq.messages("orders"));
        assertEquals(Collections.emptyList(), mq.pending());
        producer.send(Clients.message("orders", "anew"));
        assertEquals(0, mq.messages("orders").get(0).queueOffset());
    }

    @Test
    void restore_goesBackToASnapshot(WheelMQ mq) throws Exception {
        producer.send(Clients.message("orders", "kept"));
        mq.produce(Outgoing.to("orders", "waits").delayLevel(18));
        mq.snapshot("one sent");
        producer.send(Clients.message("orders", "taken back"));
        mq.clock().advance(Duration.ofHours(3));
        assertEquals(3, mq.messages("orders").size());
        mq.restore("one sent");
        assertEquals(1, mq.messages("orders").size());
        assertEquals(1, mq.pending().size());
    }
}
