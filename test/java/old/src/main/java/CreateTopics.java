import org.apache.rocketmq.client.producer.DefaultMQProducer;
import org.apache.rocketmq.common.message.Message;

/** Creates the topic "sent" by a send and the topic "created" by a call. The argument is the name server. */
public final class CreateTopics {
    private CreateTopics() {}

    public static void main(String[] args) throws Exception {
        DefaultMQProducer producer = new DefaultMQProducer("old");
        producer.setNamesrvAddr(args[0]);
        producer.setVipChannelEnabled(false);
        producer.setSendMsgTimeout(Integer.getInteger("wheelmq.requestMillis"));
        producer.start();
        try {
            producer.send(new Message("sent", new byte[] {1}));
            producer.createTopic(producer.getCreateTopicKey(), "created", 2);
        } finally {
            producer.shutdown();
        }
    }
}
