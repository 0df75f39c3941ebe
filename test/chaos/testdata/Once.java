import java.nio.file.Files;
import java.nio.file.Path;
import java.time.LocalTime;
import java.util.Random;
import java.util.concurrent.Callable;
import java.util.concurrent.atomic.AtomicLong;
import org.apache.rocketmq.client.apis.ClientConfiguration;
import org.apache.rocketmq.client.apis.ClientServiceProvider;
import org.apache.rocketmq.client.producer.DefaultMQProducer;
import org.apache.rocketmq.client.producer.SendStatus;
import org.apache.rocketmq.common.message.Message;

/**
 * Runs producers of both Java clients that repeat each send until it is acknowledged. Half of the keys are sent twice at
 * once, and some again much later. The topic that drops retries gets no key and no such repeats. It prints
 * "began client topic key", "acknowledged client topic key attempt id offsetId" and "done client topic". Arguments: name
 * servers, endpoints, and a file whose creation ends the producers.
 */
public final class Once {
    private static final String PLAIN = "once-plain";
    private static final String DELAYED = "once-delayed";
    private static final String RETRIES = "once-retries";
    private static final AtomicLong ATTEMPTS = new AtomicLong();
    private static final Random RANDOM = new Random();

    /** Prepares a message, whose key may be null and whose delay may be 0. The result sends it and returns "id offsetId". */
    private interface Prepare {
        Callable<String> message(String topic, String key, String body, int delayMs);
    }

    private final String name;
    private final Prepare prepare;
    /** Whether a prepared message has the same ID in each send. */
    private final boolean keepsId;

    private Once(String name, Prepare prepare, boolean keepsId) {
        this.name = name;
        this.prepare = prepare;
        this.keepsId = keepsId;
    }

    public static void main(String[] args) throws Exception {
        for (Once client : new Once[] {remoting(args[0]), grpc(args[1])}) {
            for (String topic : new String[] {PLAIN, DELAYED, RETRIES}) {
                new Thread(() -> client.produce(topic, Path.of(args[2]))).start();
            }
        }
    }

    private static Once remoting(String nameServers) throws Exception {
        var producer = new DefaultMQProducer("java-once");
        producer.setNamesrvAddr(nameServers);
        producer.start();
        return new Once("java-remoting", (topic, key, body, delayMs) -> {
            var message = new Message(topic, body.getBytes());
            if (key != null) {
                message.putUserProperty("WMQ_DEDUP_KEY", key);
            }
            if (delayMs > 0) {
                message.setDelayTimeLevel(1 + delayMs % 3); // the other clients send timers
            }
            return () -> {
                var result = producer.send(message);
                if (result.getSendStatus() != SendStatus.SEND_OK) {
                    throw new IllegalStateException(result.getSendStatus().name());
                }
                return result.getTransactionId() + " " + result.getOffsetMsgId();
            };
        }, true);
    }

    private static Once grpc(String endpoints) {
        var provider = ClientServiceProvider.loadService();
        var config = ClientConfiguration.newBuilder().setEndpoints(endpoints).build();
        var producer = keepTrying(provider.newProducerBuilder().setClientConfiguration(config).setTopics(PLAIN, DELAYED, RETRIES)::build);
        return new Once("java-grpc", (topic, key, body, delayMs) -> {
            var message = provider.newMessageBuilder().setTopic(topic).setBody(body.getBytes());
            if (key != null) {
                message.addProperty("WMQ_DEDUP_KEY", key);
            }
            if (delayMs > 0) {
                message.setDeliveryTimestamp(System.currentTimeMillis() + delayMs);
            }
            return () -> producer.send(message.build()).getMessageId() + " -";
        }, false);
    }

    /** On a busy machine the first requests of a JVM time out. */
    private static <T> T keepTrying(Callable<T> start) {
        while (true) {
            try {
                return start.call();
            } catch (Exception e) {
                e.printStackTrace();
                sleep(1000);
            }
        }
    }

    private void produce(String topic, Path stopFile) {
        for (int n = 0; !Files.exists(stopFile); n++) {
            String key = name + "-" + n;
            print("began", name, topic, key);
            int choice = RANDOM.nextInt(4);
            if (topic.equals(RETRIES)) {
                sendWithoutKey(key);
            } else if (choice < 2) {
                sendTwiceAtOnce(topic, key);
            } else {
                sendWithKey(topic, key);
                if (choice == 2) {
                    sendWithKey(topic, name + "-" + RANDOM.nextInt(n + 1));
                }
            }
            sleep(RANDOM.nextInt(400));
        }
        print("done", name, topic);
    }

    private void sendTwiceAtOnce(String topic, String key) {
        var twin = new Thread(() -> sendWithKey(topic, key));
        twin.start();
        sendWithKey(topic, key);
        try {
            twin.join();
        } catch (InterruptedException e) {
            throw new IllegalStateException(e);
        }
    }

    /** Makes a new message for each attempt. */
    private void sendWithKey(String topic, String key) {
        while (true) {
            String body = key + " " + ATTEMPTS.incrementAndGet();
            int delayMs = topic.equals(DELAYED) ? 1000 + RANDOM.nextInt(7000) : 0;
            if (attempt(topic, body, prepare.message(topic, key, body, delayMs))) {
                return;
            }
        }
    }

    /** Leaves the retries to the client if another call would be another message. */
    private void sendWithoutKey(String key) {
        String body = key + " " + ATTEMPTS.incrementAndGet();
        var send = prepare.message(RETRIES, null, body, 0);
        while (true) {
            if (attempt(RETRIES, body, send) || !keepsId) {
                return;
            }
        }
    }

    private boolean attempt(String topic, String body, Callable<String> send) {
        try {
            print("acknowledged", name, topic, body, send.call());
            return true;
        } catch (Exception e) {
            print(LocalTime.now().toString(), name, topic, body, e.toString().lines().findFirst().orElse(""));
            sleep(200);
            return false;
        }
    }

    private static void print(String... words) {
        System.out.print(String.join(" ", words) + "\n");
    }

    private static void sleep(long ms) {
        try {
            Thread.sleep(ms);
        } catch (InterruptedException e) {
            throw new IllegalStateException(e);
        }
    }
}
