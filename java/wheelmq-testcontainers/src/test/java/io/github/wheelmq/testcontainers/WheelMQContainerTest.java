package io.github.wheelmq.testcontainers;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;

import java.nio.file.Path;
import java.time.Duration;
import java.util.Scanner;
import org.apache.rocketmq.client.producer.DefaultMQProducer;
import org.apache.rocketmq.common.message.Message;
import org.apache.rocketmq.common.message.MessageQueue;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.EnabledIfEnvironmentVariable;
import org.junit.jupiter.api.io.TempDir;
import org.testcontainers.containers.ContainerLaunchException;
import org.testcontainers.containers.Network;

@EnabledIfEnvironmentVariable(named = "WHEELMQ_IMAGE", matches = ".+", disabledReason = "needs Docker: make test-docker")
class WheelMQContainerTest {
    @Test
    @SuppressWarnings("deprecation") // the producer's view of routes and offsets
    void delayedMessage_throughTheMappedPort() throws Exception {
        DefaultMQProducer producer = new DefaultMQProducer("shop");
        try (WheelMQContainer mq = new WheelMQContainer(System.getenv("WHEELMQ_IMAGE"))) {
            mq.withVirtualClock().withSetting("messageDelayLevel", "1s 2h").start();
            producer.setNamesrvAddr(mq.getAddress());
            producer.setMqClientApiTimeout(60_000);
            producer.start();
            Message order = new Message("orders", new byte[] {1});
            order.setDelayTimeLevel(2);
            MessageQueue queue = producer.send(order, 60_000).getMessageQueue();
            assertEquals(mq.getAddress(),
                producer.getDefaultMQProducerImpl().getMqClientFactory().findBrokerAddressInPublish(queue.getBrokerName()));

            mq.advance(Duration.ofHours(1));
            assertEquals(0, producer.maxOffset(queue));
            mq.advance(Duration.ofHours(1));
            assertEquals(1, producer.maxOffset(queue));
            assertThrows(IllegalStateException.class, () -> mq.advance(Duration.ofHours(-1)));
        } finally {
            producer.shutdown();
        }
    }

    @Test
    void clients_onTheHostAndInASecondContainer() throws Exception {
        String image = System.getenv("WHEELMQ_IMAGE");
        String client = System.getenv("WHEELMQ_TEST_CLIENT");
        try (Network network = Network.newNetwork(); WheelMQContainer mq = new WheelMQContainer(image)) {
            mq.withNetwork(network).withNetworkAliases("mq").start();
            run(client, mq.getAddress(), mq.getAddress());
            run("docker", "run", "--rm", "--network", network.getId(), "-v", client + ":/client", "--entrypoint", "/client",
                image, "mq:9876");
            assertEquals(0, mq.execInContainer("wheelmq", "topics").getExitCode());
        }
    }

    @Test
    @EnabledIfEnvironmentVariable(named = "TESTCONTAINERS_REUSE_ENABLE", matches = "true")
    void withReuse_findsTheContainerAndItsToken(@TempDir Path home) throws Exception {
        String realHome = System.setProperty("user.home", home.toString());
        try (WheelMQContainer first = reusable(); WheelMQContainer second = reusable()) {
            first.start();
            second.start();
            assertEquals(first.getContainerId(), second.getContainerId());
            second.advance(Duration.ofHours(1));

            run("docker", "restart", first.getContainerId());
            assertThrows(ContainerLaunchException.class, reusable()::start);
            try (WheelMQContainer fresh = reusable()) {
                fresh.start();
                fresh.advance(Duration.ofHours(1));
            }
        } finally {
            System.setProperty("user.home", realHome);
        }
    }

    private static WheelMQContainer reusable() {
        return new WheelMQContainer(System.getenv("WHEELMQ_IMAGE")).withVirtualClock().withReuse(true);
    }

    private static void run(String... command) throws Exception {
        Process process = new ProcessBuilder(command).redirectErrorStream(true).start();
        try (Scanner output = new Scanner(process.getInputStream(), "UTF-8").useDelimiter("\\A")) {
            String text = output.hasNext() ? output.next() : "";
            assertEquals(0, process.waitFor(), text);
        }
    }
}
