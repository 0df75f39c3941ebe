package com.example;

import static org.assertj.core.api.Assertions.assertThat;

import io.github.wheelmq.junit5.Until;
import io.github.wheelmq.junit5.WheelMQ;
import io.github.wheelmq.junit5.WheelMQTest;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.function.Consumer;
import org.junit.jupiter.api.Test;
import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.boot.autoconfigure.EnableAutoConfiguration;
import org.springframework.boot.test.context.SpringBootTest;
import org.springframework.cloud.stream.function.StreamBridge;
import org.springframework.context.annotation.Bean;
import org.springframework.messaging.support.MessageBuilder;

/** The bindings of Spring Cloud Stream find the context's server. */
@SpringBootTest(classes = CloudStreamTest.Application.class)
@WheelMQTest(virtualClock = true, topics = "orders:1")
class CloudStreamTest {
    private static final List<String> RECEIVED = new CopyOnWriteArrayList<>();

    @Test
    void delayedMessageReachesTheFunction(@Autowired WheelMQ mq, @Autowired StreamBridge bridge) {
        bridge.send("shop-out-0", MessageBuilder.withPayload("no 1").setHeader("DELAY", 16).build());
        assertThat(mq.pending()).hasSize(1);

        mq.clock().advanceUntil(Until.consumed("billing", 1), Duration.ofHours(1));

        assertThat(RECEIVED).containsExactly("no 1");
    }

    @EnableAutoConfiguration
    static class Application {
        @Bean
        Consumer<String> billing() {
            return RECEIVED::add;
        }
    }
}
