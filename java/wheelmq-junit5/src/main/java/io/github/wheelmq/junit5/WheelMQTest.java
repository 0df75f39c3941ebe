package io.github.wheelmq.junit5;

import java.lang.annotation.Documented;
import java.lang.annotation.ElementType;
import java.lang.annotation.Inherited;
import java.lang.annotation.Retention;
import java.lang.annotation.RetentionPolicy;
import java.lang.annotation.Target;
import org.junit.jupiter.api.extension.ExtendWith;

/**
 * Starts a WheelMQ for a test class. Tests and {@code @BeforeEach} methods receive it as a {@link WheelMQ} parameter.
 * While it runs, the system properties {@code rocketmq.name-server} and {@code rocketmq.namesrv.addr} hold its
 * address; classes that run concurrently must use {@link WheelMQ#nameServer()} instead. {@code @Nested} classes share
 * the server of the enclosing class.
 *
 * <p>In a Spring test, the server belongs to the application context. It is a bean, and its addresses are set for the RocketMQ
 * starters and Spring Cloud Stream. Classes that share a context share its server, so call {@link WheelMQ#clear()} before each test.
 */
@Documented
@Inherited
@Target(ElementType.TYPE)
@Retention(RetentionPolicy.RUNTIME)
@ExtendWith(WheelMQExtension.class)
public @interface WheelMQTest {
    /**
     * Whether the message clock moves only when the test advances it.
     *
     * @return false for the machine's clock
     */
    boolean virtualClock() default false;

    /**
     * Whether a virtual clock advances to the next due time whenever nothing is in flight.
     *
     * @return true for a virtual clock that does
     */
    boolean autoSkip() default false;

    /**
     * Topics to create at the start.
     *
     * @return {@code name}, {@code name:queues} or, for gRPC clients, {@code name:queues:type} each
     */
    String[] topics() default {};

    /**
     * Consumer groups to create at the start.
     *
     * @return {@code name}, {@code name:retries} or, for gRPC clients, {@code name:retries:ordered} each
     */
    String[] groups() default {};

    /**
     * The RocketMQ version whose behaviour to copy.
     *
     * @return {@code 5.5.0}, or empty for all of WheelMQ
     */
    String profile() default "";

    /**
     * Whether a client's route lookup creates a missing topic, so that a consumer can start before the first send.
     *
     * @return true to create topics on lookup
     */
    boolean autoCreateTopicOnLookup() default false;

    /**
     * Keys of broker.conf.
     *
     * @return {@code key=value} each
     */
    String[] config() default {};

    /**
     * Whether each method gets a fresh server. Such a server is not part of a Spring context.
     *
     * @return true for a server per method
     */
    boolean perMethod() default false;
}
