package com.example.orders;

import java.nio.charset.StandardCharsets;
import org.apache.rocketmq.spring.annotation.RocketMQTransactionListener;
import org.apache.rocketmq.spring.core.RocketMQLocalTransactionListener;
import org.apache.rocketmq.spring.core.RocketMQLocalTransactionState;
import org.springframework.messaging.Message;

/** Commits the "order paid" message once the payment has arrived. While it is pending, the broker keeps checking. */
@RocketMQTransactionListener
@SuppressWarnings("rawtypes") // The starter's interface uses the raw type Message.
class PaymentTransaction implements RocketMQLocalTransactionListener {
    private final OrderService orders;
    private final PaymentProvider provider;

    PaymentTransaction(OrderService orders, PaymentProvider provider) {
        this.orders = orders;
        this.provider = provider;
    }

    @Override
    public RocketMQLocalTransactionState executeLocalTransaction(Message message, Object argument) {
        return checkLocalTransaction(message);
    }

    @Override
    public RocketMQLocalTransactionState checkLocalTransaction(Message message) {
        String id = new String((byte[]) message.getPayload(), StandardCharsets.UTF_8);
        PaymentProvider.Status status = provider.status(id);
        if (status == PaymentProvider.Status.PENDING) {
            return RocketMQLocalTransactionState.UNKNOWN;
        }
        if (status == PaymentProvider.Status.RECEIVED) {
            orders.finish(id, OrderState.PAID);
        }
        return orders.state(id) == OrderState.PAID ? RocketMQLocalTransactionState.COMMIT : RocketMQLocalTransactionState.ROLLBACK;
    }
}
