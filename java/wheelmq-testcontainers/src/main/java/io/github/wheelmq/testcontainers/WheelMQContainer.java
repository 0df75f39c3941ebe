package io.github.wheelmq.testcontainers;

import com.github.dockerjava.api.command.InspectContainerResponse;
import com.github.dockerjava.api.exception.NotFoundException;
import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStream;
import java.io.InputStreamReader;
import java.io.UncheckedIOException;
import java.net.HttpURLConnection;
import java.net.Proxy;
import java.net.URI;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.UUID;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.FutureTask;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.testcontainers.containers.GenericContainer;
import org.testcontainers.containers.wait.strategy.Wait;
import org.testcontainers.images.builder.Transferable;
import org.testcontainers.utility.DockerImageName;
import org.testcontainers.utility.TestcontainersConfiguration;

/** A WheelMQ server in a container, with its store in memory and the test API on. */
public final class WheelMQContainer extends GenericContainer<WheelMQContainer> {
    private static final int PORT = 9876;
    private static final String CONFIG = "/testcontainers.conf";
    private static final String TOKEN = "WHEELMQ_TEST_TOKEN";
    private static final String PROFILE = "WHEELMQ_PROFILE";
    private static final int TIMEOUT_MS = 600_000;

    private final String ownToken = UUID.randomUUID().toString();

    /**
     * Creates a container.
     *
     * @param image a WheelMQ image with its tag
     */
    public WheelMQContainer(String image) {
        super(DockerImageName.parse(image));
        withCommand("serve", "--memory", "--test-api", "--config", CONFIG, "--await-config=2m");
        withEnv(TOKEN, ownToken);
        String compat = System.getProperty("wheelmq.compat", System.getenv("WHEELMQ_COMPAT"));
        if (compat != null) {
            withEnv("WHEELMQ_COMPAT", compat);
        }
        if (System.getenv(PROFILE) != null) {
            withEnv(PROFILE, System.getenv(PROFILE));
        }
        withExposedPorts(PORT);
        waitingFor(Wait.forLogMessage(".*boot success.*", 1));
    }

    /**
     * Stops the message clock; {@link #advance} moves it.
     *
     * @return this container
     */
    public WheelMQContainer withVirtualClock() {
        return withArgument("--virtual-clock");
    }

    /**
     * Makes the server reject what a RocketMQ version rejects. The default is {@code $WHEELMQ_PROFILE}.
     *
     * @param version the only version is 5.5.0
     * @return this container
     */
    public WheelMQContainer withProfile(String version) {
        return withSetting("profile", version);
    }

    /**
     * Sets a key of broker.conf.
     *
     * @param key the key
     * @param value its value
     * @return this container
     */
    public WheelMQContainer withSetting(String key, String value) {
        return withArgument("--set=" + key + "=" + value);
    }

    private WheelMQContainer withArgument(String argument) {
        return withCommand(Stream.concat(Stream.of(getCommandParts()), Stream.of(argument)).toArray(String[]::new));
    }

    /** Testcontainers reuses a container only if its environment is the same. */
    @Override
    protected void configure() {
        if (isShouldBeReused() && TestcontainersConfiguration.getInstance().environmentSupportsReuse() && ownToken.equals(getToken())) {
            withEnv(TOKEN, SavedToken.get());
        }
    }

    /** Passes the mapped port to the waiting server, which puts it into routes. Images before 0.6.0 know only advertise. */
    @Override
    protected void containerIsStarting(InspectContainerResponse info) {
        copyFileToContainer(Transferable.of(settings() + "\n"), CONFIG);
    }

    /** Testcontainers removes a container whose start fails. */
    @Override
    protected void containerIsStarting(InspectContainerResponse info, boolean reused) {
        String earlier = reused ? readConfig() : "";
        if (earlier.isEmpty()) {
            containerIsStarting(info);
        } else if (!earlier.equals(settings())) {
            throw new IllegalStateException("the reused container was restarted and advertises its former port; run the test again");
        }
    }

    private String readConfig() {
        try {
            return copyFileFromContainer(CONFIG, WheelMQContainer::text);
        } catch (NotFoundException e) {
            return ""; // another JVM has only just started the container
        }
    }

    private String settings() {
        return "advertise=" + getAddress() + "\npublishedAddress=" + getAddress();
    }

    /**
     * Returns the name server address on the host, which is also the gRPC endpoint and the HTTP address. Other containers use
     * a network alias with the port 9876.
     *
     * @return host:port
     */
    public String getAddress() {
        return getHost() + ":" + getMappedPort(PORT);
    }

    /**
     * Returns the bearer token of the HTTP API below {@code /test/}.
     *
     * @return the token
     */
    public String getToken() {
        return getEnvMap().get(TOKEN);
    }

    /**
     * Moves the virtual clock, and returns when every message that became due is in its topic.
     *
     * @param duration how far
     */
    public void advance(Duration duration) {
        URI uri = URI.create("http://" + getAddress() + "/test/clock/advance?duration=" + duration.toMillis());
        // HttpURLConnection ignores interrupts, which test timeouts rely on, so another thread does the blocking.
        FutureTask<String> response = new FutureTask<>(() -> post(uri));
        Thread thread = new Thread(response, "wheelmq-http");
        thread.setDaemon(true);
        thread.start();
        try {
            if (response.get().contains("\"warning\"")) {
                logger().warn("the clock advanced without a client's response: {}", response.get());
            }
        } catch (ExecutionException e) {
            if (e.getCause() instanceof IOException) {
                throw new UncheckedIOException("cannot reach " + uri, (IOException) e.getCause());
            }
            throw new IllegalStateException("cannot advance the clock: " + e.getCause().getMessage(), e.getCause());
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new IllegalStateException("interrupted while the clock advanced", e);
        }
    }

    private String post(URI uri) throws IOException {
        HttpURLConnection connection = (HttpURLConnection) uri.toURL().openConnection(Proxy.NO_PROXY);
        connection.setRequestProperty("Authorization", "Bearer " + getToken());
        connection.setConnectTimeout(TIMEOUT_MS);
        connection.setReadTimeout(TIMEOUT_MS);
        connection.setRequestMethod("POST");
        // Streaming disables the JDK's silent retry, which could advance the clock twice.
        connection.setFixedLengthStreamingMode(0);
        connection.setDoOutput(true);
        try {
            connection.getOutputStream().close();
            if (connection.getResponseCode() != HttpURLConnection.HTTP_OK) {
                InputStream error = connection.getErrorStream();
                throw new IllegalStateException(error == null ? connection.getResponseMessage() : text(error));
            }
            return text(connection.getInputStream());
        } finally {
            connection.disconnect();
        }
    }

    private static String text(InputStream in) {
        return new BufferedReader(new InputStreamReader(in, StandardCharsets.UTF_8)).lines().collect(Collectors.joining("\n"));
    }
}
