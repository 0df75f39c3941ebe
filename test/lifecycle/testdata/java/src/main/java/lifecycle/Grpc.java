package lifecycle;

import java.time.Duration;
import java.time.Instant;
import java.util.Map;
import org.apache.rocketmq.client.apis.ClientConfiguration;
import org.apache.rocketmq.client.apis.ClientException;
import org.apache.rocketmq.client.apis.ClientServiceProvider;
import org.apache.rocketmq.client.apis.consumer.ConsumeResult;
import org.apache.rocketmq.client.apis.consumer.FilterExpression;
import org.apache.rocketmq.client.apis.consumer.PushConsumer;
import org.apache.rocketmq.client.apis.message.MessageView;

/** An application on rocketmq-client-java. */
public final class Grpc {
    private static final ClientServiceProvider PROVIDER = ClientServiceProvider.loadService();

    // A simple consumer has no defaults for these.
    private static final int BATCH = 32;
    private static final Duration AWAIT = Duration.ofSeconds(20);
    private static final Duration INVISIBLE = Duration.ofSeconds(20);

    private Grpc() {
    }

    public static void main(String[] args) {
        Harness.run(args, Grpc::produce, Grpc::consume);
    }

    private static ClientConfiguration configuration(String server) {
        return ClientConfiguration.newBuilder().setEndpoints(server).build();
    }

    private static void produce(String server, String name) throws Exception {
        try (var producer = PROVIDER.newProducerBuilder().setClientConfiguration(configuration(server))
                .setTopics(name + "-concurrent", name + "-ordered", name + "-pull").build()) {
            Harness.serveSends(send -> {
                var message = PROVIDER.newMessageBuilder().setTopic(send.topic()).setBody(send.bytes());
                long due = Instant.now().plusSeconds(Harness.DELAY_SECONDS).toEpochMilli();
                switch (send.mode()) {
                    case "async" -> producer.sendAsync(message.build()).join();
                    case "keyed" -> producer.send(message.setMessageGroup(String.valueOf(send.key())).build());
                    case "delayed" -> producer.send(message.setDeliveryTimestamp(due).build());
                    default -> producer.send(message.build());
                }
            });
        }
    }

    private static void consume(String server, String name) throws Exception {
        var concurrent = pushConsumer(server, name + "-concurrent");
        var ordered = pushConsumer(server, name + "-ordered");
        var simple = PROVIDER.newSimpleConsumerBuilder().setClientConfiguration(configuration(server))
            .setConsumerGroup(name + "-pull").setSubscriptionExpressions(Map.of(name + "-pull", FilterExpression.SUB_ALL))
            .setAwaitDuration(AWAIT).build();
        Harness.pollUntilStopped(() -> {
            for (MessageView message : simple.receive(BATCH, INVISIBLE)) {
                process(message);
                simple.ack(message);
            }
        });
        simple.close();
        ordered.close();
        concurrent.close();
    }

    private static PushConsumer pushConsumer(String server, String topic) throws ClientException {
        return PROVIDER.newPushConsumerBuilder().setClientConfiguration(configuration(server))
            .setConsumerGroup(topic).setSubscriptionExpressions(Map.of(topic, FilterExpression.SUB_ALL))
            .setMessageListener(Grpc::process).build();
    }

    private static ConsumeResult process(MessageView message) {
        var buffer = message.getBody();
        var body = new byte[buffer.remaining()];
        buffer.get(body);
        return Harness.process(body, message.getDeliveryAttempt() - 1) ? ConsumeResult.SUCCESS : ConsumeResult.FAILURE;
    }
}
