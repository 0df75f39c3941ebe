package io.github.wheelmq.junit5;

import java.util.HashMap;
import java.util.Map;
import org.springframework.core.env.ConfigurableEnvironment;
import org.springframework.core.env.MapPropertySource;
import org.springframework.core.env.MutablePropertySources;
import org.springframework.core.env.StandardEnvironment;

/** The properties that point Spring's RocketMQ integrations at a server. */
final class SpringProperties {
    private static final String SIMPLE_CONSUMER = "rocketmq.simple-consumer.";

    private SpringProperties() {
    }

    /** The properties override the application's files, environment variables and system properties, but not a test's own. */
    static void addTo(ConfigurableEnvironment environment, WheelMQ server) {
        Map<String, Object> values = new HashMap<>();
        values.put("wheelmq.name-server", server.nameServer());
        values.put("wheelmq.endpoints", server.endpoints());
        values.put("rocketmq.name-server", server.nameServer());
        values.put("spring.cloud.stream.rocketmq.binder.name-server", server.nameServer());
        values.put("rocketmq.producer.endpoints", server.endpoints());
        values.put("rocketmq.push-consumer.endpoints", server.endpoints());
        // This property makes the v5 starter configure a simple consumer, which most applications do not have.
        if (environment.containsProperty(SIMPLE_CONSUMER + "endpoints") || environment.containsProperty(SIMPLE_CONSUMER + "topic")) {
            values.put(SIMPLE_CONSUMER + "endpoints", server.endpoints());
        }

        MapPropertySource source = new MapPropertySource("wheelmq", values);
        MutablePropertySources sources = environment.getPropertySources();
        if (sources.contains(StandardEnvironment.SYSTEM_PROPERTIES_PROPERTY_SOURCE_NAME)) {
            sources.addBefore(StandardEnvironment.SYSTEM_PROPERTIES_PROPERTY_SOURCE_NAME, source);
        } else {
            sources.addFirst(source);
        }
    }
}
