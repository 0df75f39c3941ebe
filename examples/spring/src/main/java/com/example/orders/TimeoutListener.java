package com.example.orders;

import org.apache.rocketmq.spring.annotation.RocketMQMessageListener;
import org.apache.rocketmq.spring.core.RocketMQListener;
import org.springframework.stereotype.Component;

/** Closes an order that is still open when its timeout message arrives. */
@Component
@RocketMQMessageListener(topic = OrderService.TIMEOUT_TOPIC, consumerGroup = "timeouts")
class TimeoutListener implements RocketMQListener<String> {
    private final OrderService orders;

    TimeoutListener(OrderService orders) {
        this.orders = orders;
    }

    @Override
    public void onMessage(String id) {
        orders.finish(id, OrderState.TIMED_OUT);
    }
}
