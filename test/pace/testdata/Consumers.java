import java.io.BufferedWriter;
import java.io.OutputStreamWriter;
import java.io.PrintWriter;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import org.apache.rocketmq.client.apis.ClientConfiguration;
import org.apache.rocketmq.client.apis.ClientServiceProvider;
import org.apache.rocketmq.client.apis.consumer.ConsumeResult;
import org.apache.rocketmq.client.apis.consumer.FilterExpression;
import org.apache.rocketmq.client.consumer.DefaultMQPushConsumer;
import org.apache.rocketmq.client.consumer.listener.ConsumeConcurrentlyStatus;
import org.apache.rocketmq.client.consumer.listener.ConsumeOrderlyStatus;
import org.apache.rocketmq.client.consumer.listener.MessageListenerConcurrently;
import org.apache.rocketmq.client.consumer.listener.MessageListenerOrderly;
import org.apache.rocketmq.common.consumer.ConsumeFromWhere;
import org.apache.rocketmq.common.message.MessageExt;

/**
 * Runs two members of each group until its input ends, and prints "got group member ms body". The name of a group says
 * how it consumes. Arguments: name server, gRPC endpoint, topic, groups.
 */
public final class Consumers {
    private static final PrintWriter OUT = new PrintWriter(new BufferedWriter(new OutputStreamWriter(System.out)));

    public static void main(String[] args) throws Exception {
        new Thread(Consumers::exitWithInput).start();
        for (String group : List.of(args).subList(3, args.length)) {
            for (String member : List.of("one", "two")) {
                if (group.endsWith("grpc")) {
                    startGrpc(args[1], args[2], group, member);
                } else {
                    startRemoting(args[0], args[2], group, member);
                }
            }
        }
        while (true) {
            Thread.sleep(20);
            OUT.flush();
        }
    }

    private static void exitWithInput() {
        try {
            System.in.readAllBytes();
        } catch (Exception e) {
            e.printStackTrace();
        }
        Runtime.getRuntime().halt(0);
    }

    private static void startRemoting(String nameServer, String topic, String group, String member) throws Exception {
        var consumer = new DefaultMQPushConsumer(group);
        consumer.setNamesrvAddr(nameServer);
        consumer.setInstanceName(group + "-" + member);
        consumer.setConsumeFromWhere(ConsumeFromWhere.CONSUME_FROM_FIRST_OFFSET);
        consumer.setClientRebalance(!group.endsWith("pop"));
        consumer.subscribe(topic, "*");
        if (group.endsWith("ordered")) {
            consumer.registerMessageListener((MessageListenerOrderly) (messages, context) -> {
                got(group, member, messages);
                return ConsumeOrderlyStatus.SUCCESS;
            });
        } else {
            consumer.registerMessageListener((MessageListenerConcurrently) (messages, context) -> {
                got(group, member, messages);
                return ConsumeConcurrentlyStatus.CONSUME_SUCCESS;
            });
        }
        consumer.start();
    }

    private static void startGrpc(String endpoint, String topic, String group, String member) throws Exception {
        var config = ClientConfiguration.newBuilder().setEndpoints(endpoint).enableSsl(false)
            .setRequestTimeout(Duration.ofMillis(Long.getLong("wheelmq.requestMillis"))).build();
        ClientServiceProvider.loadService().newPushConsumerBuilder().setClientConfiguration(config).setConsumerGroup(group)
            .setSubscriptionExpressions(Map.of(topic, FilterExpression.SUB_ALL))
            .setMessageListener(m -> {
                got(group, member, StandardCharsets.UTF_8.decode(m.getBody()).toString());
                return ConsumeResult.SUCCESS;
            }).build();
    }

    private static void got(String group, String member, List<MessageExt> messages) {
        messages.forEach(m -> got(group, member, new String(m.getBody(), StandardCharsets.UTF_8)));
    }

    private static void got(String group, String member, String body) {
        OUT.println("got " + group + " " + member + " " + System.currentTimeMillis() + " " + body);
    }
}
