package io.github.wheelmq.junit5;

import java.nio.file.Path;
import java.time.Duration;

/** Configures a server. */
public final class WheelMQBuilder {
    private final Settings settings = new Settings();

    WheelMQBuilder() {
    }

    /**
     * Uses a message clock that moves only through {@link WheelMQ#clock()}.
     *
     * @return this
     */
    public WheelMQBuilder virtualClock() {
        settings.virtualClock = true;
        return this;
    }

    /**
     * Uses a virtual clock that advances to the next due time whenever nothing is in flight.
     *
     * @return this
     */
    public WheelMQBuilder autoSkip() {
        settings.virtualClock = true;
        settings.autoSkip = true;
        return this;
    }

    /**
     * Creates a topic at the start. Other topics are created by their first send, as with the real broker.
     *
     * @param name its name
     * @param queues how many queues it has
     * @return this
     */
    public WheelMQBuilder topic(String name, int queues) {
        settings.topics.put(name, queues);
        return this;
    }

    /**
     * Creates a topic with a message type at the start. gRPC clients can send only messages of that type.
     *
     * @param name its name
     * @param queues how many queues it has
     * @param messageType such as FIFO, DELAY or TRANSACTION
     * @return this
     */
    public WheelMQBuilder topic(String name, int queues, String messageType) {
        settings.topicTypes.put(name, messageType);
        return topic(name, queues);
    }

    /**
     * Creates a consumer group at the start. Other groups are created on first use, with sixteen retries.
     *
     * @param name its name
     * @param maxRetry retries before a message becomes a dead letter, for consumers that send no limit; push
     *     consumers always do, with 16 unless {@code setMaxReconsumeTimes} is called
     * @return this
     */
    public WheelMQBuilder group(String name, int maxRetry) {
        settings.groups.put(name, maxRetry);
        return this;
    }

    /**
     * Creates an ordered consumer group at the start, as gRPC consumers of FIFO topics need it.
     *
     * @param name its name
     * @param maxRetry retries before a message becomes a dead letter
     * @return this
     */
    public WheelMQBuilder orderedGroup(String name, int maxRetry) {
        settings.orderedGroups.add(name);
        return group(name, maxRetry);
    }

    /**
     * Disables, where possible, the behaviours that a RocketMQ version lacks.
     *
     * @param version {@code 5.5.0}
     * @return this
     */
    public WheelMQBuilder profile(String version) {
        return set("profile", version);
    }

    /**
     * Creates a topic when a client first asks for its route, so that a consumer can start before the first send.
     *
     * @return this
     */
    public WheelMQBuilder autoCreateTopicOnLookup() {
        return set("autoCreateTopicOnLookup", "true");
    }

    /**
     * Sets a key of broker.conf.
     *
     * @param key its name, as in RocketMQ
     * @param value its value
     * @return this
     */
    public WheelMQBuilder set(String key, String value) {
        settings.keys.add(key + "=" + value);
        return this;
    }

    /**
     * Sets the server's binary. This overrides the system property {@code wheelmq.binary}, the environment variable
     * {@code WHEELMQ_BIN} and the PATH.
     *
     * @param file the server's program
     * @return this
     */
    public WheelMQBuilder binary(Path file) {
        settings.binary = file;
        return this;
    }

    /**
     * Limits the start time. The default is 30 seconds.
     *
     * @param timeout in real time
     * @return this
     */
    public WheelMQBuilder startTimeout(Duration timeout) {
        settings.startTimeout = timeout;
        return this;
    }

    /**
     * Leaves the system properties alone that an extension sets while its server runs: {@code rocketmq.name-server} for
     * Spring and {@code rocketmq.namesrv.addr} for clients that are given no name server.
     *
     * @return this
     */
    public WheelMQBuilder withoutSystemProperties() {
        settings.systemProperties = false;
        return this;
    }

    /**
     * An extension, for a field with {@code @RegisterExtension}.
     *
     * @return the extension
     */
    public WheelMQExtension build() {
        return new WheelMQExtension(settings.copy());
    }

    /**
     * Starts a server that is not bound to a test class.
     *
     * @return the server, to be closed by the caller
     * @throws WheelMQException of kind {@code start} when it does not start
     */
    public WheelMQ start() {
        return WheelMQ.start(settings.copy());
    }
}
