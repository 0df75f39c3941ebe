import java.time.Instant;
import org.apache.rocketmq.client.producer.DefaultMQProducer;
import org.apache.rocketmq.client.producer.SendStatus;
import org.apache.rocketmq.common.message.Message;

/**
 * Sends until it is killed, with one producer that has the default settings and one that asks for the route every
 * second. It prints "name began ended" for each SEND_OK, in ms since 1970, and "failed name time cause" otherwise.
 * Arguments: name server, topic. The property "pause" gives the ms between two sends.
 */
public final class Producers {
    public static void main(String[] args) throws Exception {
        for (String name : new String[] {"default", "polling"}) {
            DefaultMQProducer producer = new DefaultMQProducer(name);
            producer.setNamesrvAddr(args[0]);
            if (name.equals("polling")) {
                producer.setPollNameServerInterval(1000);
            }
            producer.start();
            new Thread(() -> send(producer, args[1])).start();
        }
    }

    private static void send(DefaultMQProducer producer, String topic) {
        while (true) {
            try {
                Thread.sleep(Long.getLong("pause", 50));
                long began = System.currentTimeMillis();
                SendStatus status = producer.send(new Message(topic, new byte[16])).getSendStatus();
                if (status == SendStatus.SEND_OK) {
                    System.out.println(producer.getProducerGroup() + " " + began + " " + System.currentTimeMillis());
                } else {
                    System.out.println("failed " + producer.getProducerGroup() + " " + Instant.now() + " " + status);
                }
            } catch (Exception e) {
                System.out.println("failed " + producer.getProducerGroup() + " " + Instant.now() + " " + e.getCause() + " " + e);
            }
        }
    }
}
