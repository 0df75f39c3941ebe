package io.github.wheelmq.junit5;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.time.Duration;
import java.util.Collections;
import org.apache.rocketmq.client.apis.ClientConfiguration;
import org.apache.rocketmq.client.apis.ClientServiceProvider;
import org.apache.rocketmq.client.apis.consumer.FilterExpression;
import org.apache.rocketmq.client.apis.consumer.SimpleConsumer;
import org.apache.rocketmq.client.apis.message.MessageBuilder;
import org.apache.rocketmq.client.apis.message.MessageView;
import org.apache.rocketmq.client.apis.producer.Producer;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;

/** The official gRPC client against the extension's server. */
@WheelMQTest(virtualClock = true, topics = {"unpaid:1:DELAY", "steps:1:FIFO"}, groups = "inOrder:16:ordered",
    config = "grpcClientConsumerMinLongPollingTimeoutMillis=100")
class GrpcTest {
    private static final ClientServiceProvider PROVIDER = ClientServiceProvider.loadService();
    private static final Duration INVISIBLE = Duration.ofMinutes(1);
    private static ClientConfiguration configuration;

    @BeforeAll
    static void configure(WheelMQ mq) {
        configuration = ClientConfiguration.newBuilder().setEndpoints(mq.endpoints())
            .setRequestTimeout(Duration.ofMinutes(1)).build();
    }

    @Test
    void delayedMessage_arrivesAfterTwoHours(WheelMQ mq) throws Exception {
        try (Producer producer = producer(); SimpleConsumer consumer = consumer("cancel", "unpaid")) {
            long due = System.currentTimeMillis() + Duration.ofHours(2).toMillis();
            producer.send(message("unpaid").setDeliveryTimestamp(due).build());
            mq.clock().advance(Duration.ofMinutes(110));
            assertEquals(Collections.emptyList(), mq.messages("unpaid"));

            mq.clock().advance(Duration.ofMinutes(10));
            consumer.ack(consumer.receive(1, INVISIBLE).get(0));
            assertEquals(1, mq.consumed("cancel"));
            assertTrue(mq.exchanges().contains("ACK_MESSAGE"), mq::exchanges);
        }
    }

    @Test
    void orderedGroup_waitsForTheAcknowledgement() throws Exception {
        try (Producer producer = producer(); SimpleConsumer consumer = consumer("inOrder", "steps")) {
            for (int i = 0; i < 2; i++) {
                producer.send(message("steps").setMessageGroup("order-1").build());
            }
            MessageView first = consumer.receive(1, INVISIBLE).get(0);
            assertEquals(Collections.emptyList(), consumer.receive(1, INVISIBLE));
            consumer.ack(first);
            assertEquals(1, consumer.receive(1, INVISIBLE).size());
        }
    }

    private static MessageBuilder message(String topic) {
        return PROVIDER.newMessageBuilder().setTopic(topic).setBody(new byte[] {1});
    }

    private static Producer producer() throws Exception {
        return PROVIDER.newProducerBuilder().setClientConfiguration(configuration).build();
    }

    private static SimpleConsumer consumer(String group, String topic) throws Exception {
        return PROVIDER.newSimpleConsumerBuilder().setClientConfiguration(configuration).setConsumerGroup(group)
            .setAwaitDuration(Duration.ofMillis(100))
            .setSubscriptionExpressions(Collections.singletonMap(topic, FilterExpression.SUB_ALL)).build();
    }
}
