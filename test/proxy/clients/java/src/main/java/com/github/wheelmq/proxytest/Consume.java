package com.github.wheelmq.proxytest;

import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import org.apache.rocketmq.client.apis.ClientException;
import org.apache.rocketmq.client.apis.ClientServiceProvider;
import org.apache.rocketmq.client.apis.consumer.ConsumeResult;
import org.apache.rocketmq.client.apis.consumer.FilterExpression;
import org.apache.rocketmq.client.apis.consumer.FilterExpressionType;
import org.apache.rocketmq.client.apis.consumer.MessageListener;
import org.apache.rocketmq.client.apis.consumer.PushConsumer;
import org.apache.rocketmq.client.apis.consumer.SimpleConsumer;
import org.apache.rocketmq.client.apis.message.MessageView;

/** What consumers do. */
final class Consume {
    private final Driver driver;

    Consume(Driver driver) {
        this.driver = driver;
    }

    private static Map<String, FilterExpression> subscription(Wire.Command c) {
        FilterExpressionType type = c.sql ? FilterExpressionType.SQL92 : FilterExpressionType.TAG;
        return Map.of(c.topic, new FilterExpression(c.filter, type));
    }

    SimpleConsumer simple(Wire.Command c) throws ClientException {
        return ClientServiceProvider.loadService().newSimpleConsumerBuilder()
            .setClientConfiguration(driver.configuration(c))
            .setConsumerGroup(c.group)
            .setAwaitDuration(Duration.ofMillis(c.awaitMillis))
            .setSubscriptionExpressions(subscription(c))
            .build();
    }

    PushConsumer push(Wire.Command c) throws ClientException {
        return ClientServiceProvider.loadService().newPushConsumerBuilder()
            .setClientConfiguration(driver.configuration(c))
            .setConsumerGroup(c.group)
            .setSubscriptionExpressions(subscription(c))
            .setMessageListener(listener(c))
            .build();
    }

    MessageListener listener(Wire.Command c) {
        Map<String, Integer> seen = new ConcurrentHashMap<>();
        return message -> {
            Wire.Message told = Messages.incoming(message, 0);
            driver.tell(Wire.Reply.event("delivered", c, told));
            if (seen.merge(told.body, 1, Integer::sum) > c.fail) {
                return ConsumeResult.SUCCESS;
            }
            return c.suspendMillis > 0 ? Lite.suspend(c.suspendMillis) : ConsumeResult.FAILURE;
        };
    }

    /** The consumer is a simple or a lite simple one, which have these methods but no common interface. */
    void receive(Object consumer, Wire.Command c, Wire.Reply reply) {
        reply.messages = new ArrayList<>();
        for (Object received : (List<?>) Lite.call(consumer, "receive", c.max, Duration.ofMillis(c.invisibleMillis))) {
            MessageView message = (MessageView) received;
            reply.messages.add(Messages.incoming(message, driver.keep(message)));
        }
    }

    void ack(Object consumer, MessageView message) {
        Lite.call(consumer, "ack", message);
    }

    void invisible(Object consumer, MessageView message, Wire.Command c) {
        Lite.call(consumer, "changeInvisibleDuration", message, Duration.ofMillis(c.invisibleMillis));
    }
}
