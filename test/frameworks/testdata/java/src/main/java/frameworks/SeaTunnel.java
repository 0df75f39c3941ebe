package frameworks;

import java.lang.reflect.InvocationHandler;
import java.lang.reflect.Proxy;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.apache.rocketmq.client.producer.DefaultMQProducer;
import org.apache.rocketmq.common.message.Message;
import org.apache.seatunnel.api.common.JobContext;
import org.apache.seatunnel.api.source.Boundedness;
import org.apache.seatunnel.api.source.Collector;
import org.apache.seatunnel.api.source.SourceReader;
import org.apache.seatunnel.api.source.SourceSplitEnumerator;
import org.apache.seatunnel.api.table.type.SeaTunnelRow;
import org.apache.seatunnel.common.constants.JobMode;
import org.apache.seatunnel.connectors.seatunnel.rocketmq.source.RocketMqSource;
import org.apache.seatunnel.connectors.seatunnel.rocketmq.source.RocketMqSourceSplit;
import org.apache.seatunnel.shade.com.typesafe.config.ConfigFactory;

/** Runs SeaTunnel's RocketMQ source with its default start mode, as one task of a streaming job between two checkpoints. */
public final class SeaTunnel {
    private static final String GROUP = "source";

    private SeaTunnel() {
    }

    /** Takes the place of the engine, whose contexts have many methods that this source does not need. */
    private static <T> T context(Class<T> type, InvocationHandler handler) {
        return type.cast(Proxy.newProxyInstance(SeaTunnel.class.getClassLoader(), new Class<?>[] {type}, handler));
    }

    @SuppressWarnings({"unchecked", "deprecation"}) // the contexts are generic, and this version is configured by prepare
    private static SourceReader<SeaTunnelRow, RocketMqSourceSplit> startSource() throws Exception {
        RocketMqSource source = new RocketMqSource();
        source.setJobContext(new JobContext().setJobMode(JobMode.STREAMING));
        source.prepare(ConfigFactory.parseMap(Map.of(
            "name.srv.addr", Harness.NAME_SERVER, "topics", Harness.TOPIC, "consumer.group", GROUP,
            "format", "text", "schema", Map.of("fields", Map.of("body", "string")))));

        var reader = source.createReader(context(SourceReader.Context.class, (proxy, method, args) -> switch (method.getName()) {
            case "getBoundedness" -> Boundedness.UNBOUNDED;
            case "getIndexOfSubtask" -> 0;
            default -> null;
        }));
        SourceSplitEnumerator.Context<RocketMqSourceSplit> engine =
            context(SourceSplitEnumerator.Context.class, (proxy, method, args) -> switch (method.getName()) {
                case "currentParallelism" -> 1;
                case "registeredReaders" -> Set.of(0);
                case "assignSplit" -> {
                    reader.addSplits((List<RocketMqSourceSplit>) args[1]);
                    yield null;
                }
                default -> null;
            });
        var enumerator = source.createEnumerator(engine);
        reader.open();
        enumerator.open();
        enumerator.run();
        return reader;
    }

    private static void read(SourceReader<SeaTunnelRow, RocketMqSourceSplit> reader) {
        Collector<SeaTunnelRow> output = new Collector<>() {
            @Override
            public void collect(SeaTunnelRow row) {
                Harness.consumed(GROUP, String.valueOf(row.getField(0)));
            }

            @Override
            public Object getCheckpointLock() {
                return this;
            }
        };
        try {
            while (true) {
                reader.pollNext(output);
            }
        } catch (Exception e) {
            Harness.die(e);
        }
    }

    public static void main(String[] args) {
        Harness.run(() -> {
            var reader = startSource();
            new Thread(() -> read(reader)).start();
            DefaultMQProducer producer = new DefaultMQProducer("sink");
            producer.setNamesrvAddr(Harness.NAME_SERVER);
            producer.setSendMsgTimeout(Harness.TIMEOUT_MILLIS);
            producer.start();
            return body -> producer.send(new Message(Harness.TOPIC, Harness.bytes(body)));
        });
    }
}
