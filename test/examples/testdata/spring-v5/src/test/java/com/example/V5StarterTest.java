package com.example;

import static org.assertj.core.api.Assertions.assertThat;

import io.github.wheelmq.junit5.Until;
import io.github.wheelmq.junit5.WheelMQ;
import io.github.wheelmq.junit5.WheelMQTest;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import org.apache.rocketmq.client.annotation.RocketMQMessageListener;
import org.apache.rocketmq.client.apis.consumer.ConsumeResult;
import org.apache.rocketmq.client.apis.message.MessageView;
import org.apache.rocketmq.client.core.RocketMQClientTemplate;
import org.apache.rocketmq.client.core.RocketMQListener;
import org.junit.jupiter.api.Test;
import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.boot.autoconfigure.EnableAutoConfiguration;
import org.springframework.boot.test.context.SpringBootTest;

/** The producer and both kinds of consumer of the gRPC starter find the context's server. */
@SpringBootTest(classes = {V5StarterTest.Application.class, V5StarterTest.Listener.class})
@WheelMQTest(virtualClock = true, topics = "orders:1:DELAY",
    config = {"grpcClientConsumerMinLongPollingTimeoutMillis=100", "grpcClientConsumerMaxLongPollingTimeoutMillis=1000"})
class V5StarterTest {
    private static final List<String> RECEIVED = new CopyOnWriteArrayList<>();

    @Test
    void delayedMessageReachesBothConsumers(@Autowired WheelMQ mq, @Autowired RocketMQClientTemplate template) throws Exception {
        template.syncSendDelayMessage("orders", "no 1", Duration.ofMinutes(30));

        mq.clock().advanceUntil(Until.consumed("push", 1), Duration.ofHours(1));

        assertThat(RECEIVED).containsExactly("no 1");
        assertThat(template.receive(1, Duration.ofMinutes(1))).hasSize(1);
    }

    @EnableAutoConfiguration
    static class Application {
    }

    @RocketMQMessageListener(topic = "orders", consumerGroup = "push", tag = "*", requestTimeout = 60)
    static class Listener implements RocketMQListener {
        @Override
        public ConsumeResult consume(MessageView message) {
            RECEIVED.add(StandardCharsets.UTF_8.decode(message.getBody()).toString());
            return ConsumeResult.SUCCESS;
        }
    }
}
