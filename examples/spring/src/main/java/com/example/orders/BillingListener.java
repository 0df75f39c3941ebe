package com.example.orders;

import org.apache.rocketmq.spring.annotation.RocketMQMessageListener;
import org.apache.rocketmq.spring.core.RocketMQListener;
import org.springframework.stereotype.Component;

/** Bills a paid order. If this throws, the broker retries 16 times and then makes the message a dead letter. */
@Component
@RocketMQMessageListener(topic = OrderService.PAID_TOPIC, consumerGroup = "billing")
class BillingListener implements RocketMQListener<String> {
    private final PaymentProvider provider;

    BillingListener(PaymentProvider provider) {
        this.provider = provider;
    }

    @Override
    public void onMessage(String id) {
        provider.sendInvoice(id);
    }
}
