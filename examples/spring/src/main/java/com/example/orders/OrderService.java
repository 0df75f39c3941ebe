package com.example.orders;

import java.time.Duration;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import org.apache.rocketmq.client.exception.MQBrokerException;
import org.apache.rocketmq.client.exception.MQClientException;
import org.apache.rocketmq.client.producer.SendResult;
import org.apache.rocketmq.remoting.exception.RemotingException;
import org.apache.rocketmq.spring.core.RocketMQTemplate;
import org.springframework.messaging.support.MessageBuilder;
import org.springframework.stereotype.Service;

/** The life cycle of an order. The maps stand in for a database. */
@Service
public class OrderService {
    static final String TIMEOUT_TOPIC = "order-timeout";
    static final String PAID_TOPIC = "order-paid";

    private static final Duration TIME_TO_PAY = Duration.ofMinutes(30);

    private final Map<String, OrderState> states = new ConcurrentHashMap<>();
    private final Map<String, String> recallHandles = new ConcurrentHashMap<>();
    private final RocketMQTemplate rocketMQ;

    OrderService(RocketMQTemplate rocketMQ) {
        this.rocketMQ = rocketMQ;
    }

    /** Schedules the timeout first, so that no order exists without one. */
    public void place(String id) {
        SendResult timeout = rocketMQ.syncSendDelayTimeSeconds(TIMEOUT_TOPIC, id, TIME_TO_PAY.getSeconds());
        recallHandles.put(id, timeout.getRecallHandle());
        states.put(id, OrderState.PLACED);
    }

    /** Sends a message that consumers see only if {@link PaymentTransaction} commits it. */
    public void pay(String id) {
        rocketMQ.sendMessageInTransaction(PAID_TOPIC, MessageBuilder.withPayload(id).build(), null);
    }

    /** Cancels an open order and recalls its timeout message. */
    public void cancel(String id) throws MQClientException, MQBrokerException, RemotingException, InterruptedException {
        String handle = recallHandles.get(id);
        if (finish(id, OrderState.CANCELED)) {
            rocketMQ.getProducer().recallMessage(TIMEOUT_TOPIC, handle);
        }
    }

    public OrderState state(String id) {
        return states.get(id);
    }

    /** Only the first outcome counts, so a late or duplicate message does no harm. */
    boolean finish(String id, OrderState outcome) {
        recallHandles.remove(id);
        return states.replace(id, OrderState.PLACED, outcome);
    }
}
