package io.github.wheelmq.junit5;

import java.nio.charset.StandardCharsets;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.function.Supplier;
import org.apache.rocketmq.client.consumer.DefaultMQPushConsumer;
import org.apache.rocketmq.client.consumer.listener.ConsumeConcurrentlyStatus;
import org.apache.rocketmq.client.consumer.listener.MessageListenerConcurrently;
import org.apache.rocketmq.client.exception.MQClientException;
import org.apache.rocketmq.client.producer.DefaultMQProducer;
import org.apache.rocketmq.client.producer.LocalTransactionState;
import org.apache.rocketmq.client.producer.TransactionListener;
import org.apache.rocketmq.client.producer.TransactionMQProducer;
import org.apache.rocketmq.common.message.Message;
import org.apache.rocketmq.common.message.MessageExt;

/**
 * Clients of the official library as an application makes them. All for one server share a connection; the last of them
 * takes up to three seconds to shut down, so that tests keep a producer for the class.
 */
final class Clients implements AutoCloseable {
    /** What an application does with one message. */
    interface Listener {
        /** Returns false to request a retry. */
        boolean consume(MessageExt message);
    }

    /** The request timeout, generous for a busy machine. */
    private static final int PATIENCE_MILLIS = Integer.getInteger("wheelmq.requestMillis", 60_000);

    private final Deque<Runnable> shutdowns = new ArrayDeque<>();

    DefaultMQProducer producer(String nameServer) throws MQClientException {
        return start(new DefaultMQProducer("producers"), nameServer);
    }

    /** Leaves every transaction open, and answers checks with the checker's result. */
    TransactionMQProducer undecidedProducer(String nameServer, Supplier<LocalTransactionState> checker) throws MQClientException {
        TransactionMQProducer producer = new TransactionMQProducer("undecided");
        producer.setTransactionListener(new TransactionListener() {
            @Override
            public LocalTransactionState executeLocalTransaction(Message message, Object argument) {
                return LocalTransactionState.UNKNOW;
            }

            @Override
            public LocalTransactionState checkLocalTransaction(MessageExt message) {
                return checker.get();
            }
        });
        return start(producer, nameServer);
    }

    private <T extends DefaultMQProducer> T start(T producer, String nameServer) throws MQClientException {
        producer.setNamesrvAddr(nameServer);
        producer.setInstanceName(nameServer);
        producer.setSendMsgTimeout(PATIENCE_MILLIS);
        producer.setMqClientApiTimeout(PATIENCE_MILLIS);
        producer.start();
        shutdowns.push(producer::shutdown);
        return producer;
    }

    DefaultMQPushConsumer consumer(String nameServer, String group, String topic, Listener listener) throws MQClientException {
        DefaultMQPushConsumer consumer = new DefaultMQPushConsumer(group);
        consumer.setNamesrvAddr(nameServer);
        consumer.setInstanceName(nameServer);
        consumer.setMqClientApiTimeout(PATIENCE_MILLIS);
        consumer.subscribe(topic, "*");
        consumer.registerMessageListener((MessageListenerConcurrently) (messages, context) ->
            messages.stream().allMatch(listener::consume)
                ? ConsumeConcurrentlyStatus.CONSUME_SUCCESS : ConsumeConcurrentlyStatus.RECONSUME_LATER);
        consumer.start();
        shutdowns.push(consumer::shutdown);
        return consumer;
    }

    static Message message(String topic, String text) {
        return new Message(topic, text.getBytes(StandardCharsets.UTF_8));
    }

    static String text(MessageExt message) {
        return new String(message.getBody(), StandardCharsets.UTF_8);
    }

    @Override
    public void close() {
        shutdowns.forEach(Runnable::run);
    }
}
