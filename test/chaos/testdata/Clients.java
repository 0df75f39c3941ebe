import java.nio.charset.StandardCharsets;
import java.time.LocalTime;
import java.util.Map;
import java.util.concurrent.Callable;
import java.util.concurrent.Executors;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicReference;
import org.apache.rocketmq.client.apis.ClientConfiguration;
import org.apache.rocketmq.client.apis.ClientServiceProvider;
import org.apache.rocketmq.client.apis.consumer.ConsumeResult;
import org.apache.rocketmq.client.apis.consumer.FilterExpression;
import org.apache.rocketmq.client.consumer.DefaultMQPushConsumer;
import org.apache.rocketmq.client.consumer.listener.ConsumeConcurrentlyStatus;
import org.apache.rocketmq.client.consumer.listener.MessageListenerConcurrently;
import org.apache.rocketmq.client.impl.factory.MQClientInstance;
import org.apache.rocketmq.client.producer.DefaultMQProducer;
import org.apache.rocketmq.client.producer.SendStatus;
import org.apache.rocketmq.common.message.Message;

/**
 * Runs a producer and a push consumer of both Java clients, with default settings, until it is killed. It prints
 * "sent client ended began", "got client at id" and "knows client at master nameServer", in ms since 1970. Arguments:
 * name servers, endpoints, the topic to send to and the topic to consume.
 */
public final class Clients {
    public static void main(String[] args) throws Exception {
        keepTrying(() -> startRemotingConsumer(args[0], args[3]));
        keepTrying(() -> startRemotingProducer(args[0], args[2]));
        keepTrying(() -> startGrpcConsumer(args[1], args[3]));
        keepTrying(() -> startGrpcProducer(args[1], args[2]));
    }

    private interface Start {
        void run() throws Exception;
    }

    /** On a busy machine the first requests of a JVM time out. */
    private static void keepTrying(Start start) throws InterruptedException {
        while (true) {
            try {
                start.run();
                return;
            } catch (Exception e) {
                e.printStackTrace();
                Thread.sleep(1000);
            }
        }
    }

    private static void startRemotingConsumer(String nameServers, String consume) throws Exception {
        var consumer = new DefaultMQPushConsumer("java-remoting");
        consumer.setNamesrvAddr(nameServers);
        consumer.subscribe(consume, "*");
        consumer.registerMessageListener((MessageListenerConcurrently) (messages, context) -> {
            messages.forEach(m -> got("java-remoting-consumer", new String(m.getBody(), StandardCharsets.UTF_8)));
            return ConsumeConcurrentlyStatus.CONSUME_SUCCESS;
        });
        consumer.start();
        watchRoute("java-remoting-consumer", consumer.getDefaultMQPushConsumerImpl().getmQClientFactory());
    }

    private static void startRemotingProducer(String nameServers, String sendTo) throws Exception {
        var producer = new DefaultMQProducer("java-remoting");
        producer.setNamesrvAddr(nameServers);
        producer.start();
        watchRoute("java-remoting-producer", producer.getDefaultMQProducerImpl().getMqClientFactory());
        keepSending("java-remoting-producer",
            () -> producer.send(new Message(sendTo, new byte[16])).getSendStatus() == SendStatus.SEND_OK);
    }

    private static void startGrpcConsumer(String endpoints, String consume) throws Exception {
        var provider = ClientServiceProvider.loadService();
        var config = ClientConfiguration.newBuilder().setEndpoints(endpoints).build();
        provider.newPushConsumerBuilder().setClientConfiguration(config).setConsumerGroup("java-grpc")
            .setSubscriptionExpressions(Map.of(consume, FilterExpression.SUB_ALL))
            .setMessageListener(m -> {
                got("java-grpc-consumer", StandardCharsets.UTF_8.decode(m.getBody()).toString());
                return ConsumeResult.SUCCESS;
            }).build();
    }

    private static void startGrpcProducer(String endpoints, String sendTo) throws Exception {
        var provider = ClientServiceProvider.loadService();
        var config = ClientConfiguration.newBuilder().setEndpoints(endpoints).build();
        var producer = provider.newProducerBuilder().setClientConfiguration(config).setTopics(sendTo).build();
        keepSending("java-grpc-producer",
            () -> producer.send(provider.newMessageBuilder().setTopic(sendTo).setBody(new byte[16]).build()) != null);
    }

    /** Prints the master in a client's route and its connected name server, or "null", whenever one changes. */
    private static void watchRoute(String client, MQClientInstance instance) throws ReflectiveOperationException {
        var remoting = instance.getMQClientAPIImpl().getRemotingClient();
        var chosen = (AtomicReference<?>) field(remoting, "namesrvAddrChoosed");
        var connections = (Map<?, ?>) field(remoting, "channelTables");
        var printed = new AtomicReference<String>();
        Executors.newSingleThreadScheduledExecutor().scheduleWithFixedDelay(() -> {
            Object nameServer = chosen.get();
            boolean connected = nameServer != null && connections.containsKey(nameServer);
            String known = instance.findBrokerAddressInPublish("broker-a") + " " + (connected ? nameServer : null);
            if (!known.equals(printed.getAndSet(known))) {
                System.out.println("knows " + client + " " + System.currentTimeMillis() + " " + known);
            }
        }, 0, 50, TimeUnit.MILLISECONDS);
    }

    private static Object field(Object owner, String name) throws ReflectiveOperationException {
        var field = owner.getClass().getDeclaredField(name);
        field.setAccessible(true);
        return field.get(owner);
    }

    private static void got(String client, String body) {
        System.out.println("got " + client + " " + System.currentTimeMillis() + " " + body.trim());
    }

    private static void keepSending(String client, Callable<Boolean> send) {
        new Thread(() -> {
            while (true) {
                try {
                    Thread.sleep(100);
                    long began = System.currentTimeMillis();
                    if (send.call()) {
                        System.out.println("sent " + client + " " + System.currentTimeMillis() + " " + began);
                    }
                } catch (Exception e) {
                    System.out.println(LocalTime.now() + " " + client + " " + e.toString().lines().findFirst().orElse(""));
                }
            }
        }).start();
    }
}
