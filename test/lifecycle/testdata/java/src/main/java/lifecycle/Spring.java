package lifecycle;

import java.nio.charset.StandardCharsets;
import org.apache.rocketmq.common.message.MessageExt;
import org.apache.rocketmq.spring.annotation.ConsumeMode;
import org.apache.rocketmq.spring.annotation.RocketMQMessageListener;
import org.apache.rocketmq.spring.autoconfigure.RocketMQAutoConfiguration;
import org.apache.rocketmq.spring.core.RocketMQListener;
import org.apache.rocketmq.spring.core.RocketMQTemplate;
import org.springframework.boot.autoconfigure.ImportAutoConfiguration;
import org.springframework.boot.builder.SpringApplicationBuilder;

/** An application on the Spring Boot starter. It loads no other auto-configuration, to start faster. */
@ImportAutoConfiguration(RocketMQAutoConfiguration.class)
public final class Spring {
    public static void main(String[] args) {
        Harness.run(args, Spring::produce, Spring::consume);
    }

    private static SpringApplicationBuilder application(String server) {
        return new SpringApplicationBuilder(Spring.class).properties("rocketmq.name-server=" + server, "logging.level.root=error");
    }

    private static void produce(String server, String name) throws Exception {
        try (var context = application(server).run("--rocketmq.producer.group=" + name)) {
            var template = context.getBean(RocketMQTemplate.class);
            Harness.serveSends(send -> {
                var outcome = new Outcome();
                switch (send.mode()) {
                    case "async" -> template.asyncSend(send.topic(), send.body(), outcome);
                    case "keyed" -> outcome.onSuccess(template.syncSendOrderly(send.topic(), send.body(), String.valueOf(send.key())));
                    case "delayed" -> outcome.onSuccess(template.syncSendDelayTimeSeconds(send.topic(), send.body(), Harness.DELAY_SECONDS));
                    default -> outcome.onSuccess(template.syncSend(send.topic(), send.body()));
                }
                outcome.requireStored();
            });
        }
    }

    private static void consume(String server, String name) throws Exception {
        try (var context = application(server).sources(Concurrent.class, Ordered.class).run(
                "--name=" + name, "--rocketmq.pull-consumer.group=${name}-pull", "--rocketmq.pull-consumer.topic=${name}-pull")) {
            var template = context.getBean(RocketMQTemplate.class);
            Harness.pollUntilStopped(() ->
                template.receive(String.class).forEach(body -> Harness.process(body.getBytes(StandardCharsets.UTF_8), 0)));
        }
    }

    @RocketMQMessageListener(topic = "${name}-concurrent", consumerGroup = "${name}-concurrent")
    static final class Concurrent implements RocketMQListener<MessageExt> {
        @Override
        public void onMessage(MessageExt message) {
            if (!Harness.process(message.getBody(), message.getReconsumeTimes())) {
                throw new IllegalStateException("the first attempt fails on purpose");
            }
        }
    }

    @RocketMQMessageListener(topic = "${name}-ordered", consumerGroup = "${name}-ordered", consumeMode = ConsumeMode.ORDERLY)
    static final class Ordered implements RocketMQListener<MessageExt> {
        @Override
        public void onMessage(MessageExt message) {
            Harness.process(message.getBody(), message.getReconsumeTimes());
        }
    }
}
