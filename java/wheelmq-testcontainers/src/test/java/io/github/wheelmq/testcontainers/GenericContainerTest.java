package io.github.wheelmq.testcontainers;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import org.apache.rocketmq.client.producer.DefaultMQProducer;
import org.apache.rocketmq.common.message.Message;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.EnabledIfEnvironmentVariable;
import org.testcontainers.containers.Container.ExecResult;
import org.testcontainers.containers.GenericContainer;
import org.testcontainers.images.builder.Transferable;

/** The image with RocketMQ's layout, used as tests use apache/rocketmq. */
@EnabledIfEnvironmentVariable(named = "WHEELMQ_IMAGE", matches = ".+", disabledReason = "needs Docker: make test-docker")
class GenericContainerTest {
    @Test
    @SuppressWarnings("deprecation") // the producer's view of routes
    void send_throughAnAddressThatIsSetAfterTheStart() throws Exception {
        DefaultMQProducer producer = new DefaultMQProducer("shop");
        try (GenericContainer<?> mq = new GenericContainer<>(System.getenv("WHEELMQ_IMAGE") + "-rocketmq")) {
            mq.withExposedPorts(9876, 10909, 10911, 10912)
                .withCopyToContainer(Transferable.of("brokerName=copied"), "/home/rocketmq/rocketmq-4.9.4/conf/broker.conf")
                .withCommand("sh", "-c", "./mqnamesrv & ./mqbroker -n localhost:9876 -c ../conf/broker.conf")
                .start();
            mqadmin(mq, "updateTopic -n localhost:9876 -c DefaultCluster -t orders");
            mqadmin(mq, "updateBrokerConfig -b localhost:10911 -k brokerIP1 -v " + mq.getHost());
            mqadmin(mq, "updateBrokerConfig -b localhost:10911 -k listenPort -v " + mq.getMappedPort(10911));

            producer.setNamesrvAddr(mq.getHost() + ":" + mq.getMappedPort(9876));
            producer.setMqClientApiTimeout(60_000);
            producer.start();
            producer.send(new Message("orders", new byte[] {1}), 60_000);
            assertEquals(mq.getHost() + ":" + mq.getMappedPort(10911),
                producer.getDefaultMQProducerImpl().getMqClientFactory().findBrokerAddressInPublish("copied"));
        } finally {
            producer.shutdown();
        }
    }

    private static void mqadmin(GenericContainer<?> mq, String command) throws Exception {
        ExecResult result = mq.execInContainer(("sh mqadmin " + command).split(" "));
        assertTrue(result.getStdout().contains("success"), result.toString());
    }
}
