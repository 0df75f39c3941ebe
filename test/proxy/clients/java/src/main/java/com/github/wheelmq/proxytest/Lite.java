package com.github.wheelmq.proxytest;

import java.lang.reflect.Field;
import java.lang.reflect.Method;
import java.time.Duration;
import java.util.Map;
import java.util.Optional;
import org.apache.rocketmq.client.apis.ClientServiceProvider;
import org.apache.rocketmq.client.apis.consumer.ConsumeResult;
import org.apache.rocketmq.client.apis.consumer.MessageListener;
import org.apache.rocketmq.client.apis.message.MessageView;

/** Lite topics, by reflection: the driver also compiles against versions that lack them. */
final class Lite {
    private Lite() {}

    static Object push(Driver driver, Wire.Command c, MessageListener listener) {
        Object builder = builder("newLitePushConsumerBuilder", driver, c);
        Object consumer = call(call(builder, "setMessageListener", listener), "build");
        dropEarlyQueues(consumer);
        return consumer;
    }

    /**
     * The client asks for its queues a second into its start, and never receives from one that it gets before the
     * start has ended. Its next scan replaces a dropped queue.
     */
    private static void dropEarlyQueues(Object consumer) {
        try {
            Field table = consumer.getClass().getSuperclass().getDeclaredField("processQueueTable");
            table.setAccessible(true);
            Map<?, ?> queues = (Map<?, ?>) table.get(consumer);
            for (Object queue : queues.keySet()) {
                call(queues.remove(queue), "drop");
            }
        } catch (ReflectiveOperationException e) {
            throw new IllegalStateException(e);
        }
    }

    static Object simple(Driver driver, Wire.Command c) {
        Object builder = builder("newLiteSimpleConsumerBuilder", driver, c);
        return call(call(builder, "setAwaitDuration", Duration.ofMillis(c.awaitMillis)), "build");
    }

    private static Object builder(String factory, Driver driver, Wire.Command c) {
        Object builder = call(ClientServiceProvider.loadService(), factory);
        call(builder, "setClientConfiguration", driver.configuration(c));
        call(builder, "setConsumerGroup", c.group);
        return call(builder, "bindTopic", c.topic);
    }

    static ConsumeResult suspend(int millis) {
        try {
            Class<?> type = Class.forName(ConsumeResult.class.getName() + "Suspend");
            return (ConsumeResult) type.getMethod("of", Duration.class).invoke(null, Duration.ofMillis(millis));
        } catch (ReflectiveOperationException e) {
            throw new IllegalStateException(e);
        }
    }

    /** Returns null if the message has no lite topic, or the client knows none. */
    static String topicOf(MessageView message) {
        if (find(message, "getLiteTopic", 0) == null) {
            return null;
        }
        return (String) ((Optional<?>) call(message, "getLiteTopic")).orElse(null);
    }

    static Object call(Object target, String name, Object... arguments) {
        Method method = find(target, name, arguments.length);
        if (method == null) {
            throw new UnsupportedOperationException("this client has no " + name);
        }
        try {
            method.setAccessible(true);
            return method.invoke(target, arguments);
        } catch (ReflectiveOperationException e) {
            throw new IllegalStateException(e);
        }
    }

    private static Method find(Object target, String name, int arguments) {
        for (Method method : target.getClass().getMethods()) {
            if (method.getName().equals(name) && method.getParameterCount() == arguments) {
                return method;
            }
        }
        return null;
    }
}
