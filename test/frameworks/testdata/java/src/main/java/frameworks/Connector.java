package frameworks;

import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.apache.rocketmq.client.consumer.DefaultLitePullConsumer;
import org.apache.rocketmq.client.exception.MQClientException;
import org.apache.rocketmq.client.producer.DefaultMQProducer;
import org.apache.rocketmq.common.message.Message;
import org.apache.rocketmq.common.message.MessageQueue;
import org.apache.rocketmq.common.protocol.ResponseCode;
import org.apache.rocketmq.tools.admin.DefaultMQAdminExt;

/**
 * Uses the admin and lite pull clients in the way of SeaTunnel's RocketMQ source with its default start mode. This is not the
 * connector itself. It stays between two checkpoints, so it never commits an offset.
 */
public final class Connector {
    private static final String GROUP = "source";

    private Connector() {
    }

    /** Returns the group's offsets, or the queues' minimum offsets if the group is unknown. */
    private static Map<MessageQueue, Long> startOffsets() throws Exception {
        DefaultMQAdminExt admin = new DefaultMQAdminExt(Harness.TIMEOUT_MILLIS);
        admin.setNamesrvAddr(Harness.NAME_SERVER);
        admin.setInstanceName("admin");
        admin.start();
        Map<MessageQueue, Long> starts = new HashMap<>();
        try {
            admin.examineTopicStats(Harness.TOPIC).getOffsetTable().forEach((queue, stats) -> starts.put(queue, stats.getMinOffset()));
            admin.examineConsumeStats(GROUP, Harness.TOPIC).getOffsetTable()
                .forEach((queue, stats) -> starts.put(queue, stats.getConsumerOffset()));
        } catch (MQClientException e) {
            if (e.getResponseCode() != ResponseCode.TOPIC_NOT_EXIST) {
                throw e;
            }
        } finally {
            admin.shutdown();
        }
        return starts;
    }

    private static void read(MessageQueue queue, long start) {
        try {
            DefaultLitePullConsumer consumer = new DefaultLitePullConsumer(GROUP);
            consumer.setNamesrvAddr(Harness.NAME_SERVER);
            consumer.setInstanceName("reader-" + queue.getBrokerName() + queue.getQueueId());
            consumer.setAutoCommit(false);
            consumer.start();
            consumer.assign(List.of(queue));
            if (consumer.committed(queue) != start) {
                consumer.seek(queue, start);
            }
            while (true) {
                consumer.poll().forEach(message -> Harness.consumed(GROUP, message.getBody()));
            }
        } catch (MQClientException | RuntimeException e) {
            Harness.die(e);
        }
    }

    public static void main(String[] args) {
        Harness.run(() -> {
            startOffsets().forEach((queue, start) -> new Thread(() -> read(queue, start)).start());
            DefaultMQProducer producer = new DefaultMQProducer("sink");
            producer.setNamesrvAddr(Harness.NAME_SERVER);
            producer.setSendMsgTimeout(Harness.TIMEOUT_MILLIS);
            producer.start();
            return body -> producer.send(new Message(Harness.TOPIC, Harness.bytes(body)));
        });
    }
}
