package io.github.wheelmq.junit5;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertNotSame;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertSame;
import static org.junit.jupiter.api.Assertions.assertTrue;
import static org.junit.platform.engine.discovery.DiscoverySelectors.selectClass;

import java.io.File;
import java.nio.file.Paths;
import java.util.Arrays;
import java.util.stream.Collectors;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Nested;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.platform.engine.TestExecutionResult;
import org.junit.platform.testkit.engine.EngineExecutionResults;
import org.junit.platform.testkit.engine.EngineTestKit;
import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.beans.factory.annotation.Value;
import org.springframework.context.annotation.Configuration;
import org.springframework.core.env.Environment;
import org.springframework.test.annotation.DirtiesContext;
import org.springframework.test.context.DynamicPropertyRegistry;
import org.springframework.test.context.DynamicPropertySource;
import org.springframework.test.context.TestPropertySource;
import org.springframework.test.context.junit.jupiter.SpringJUnitConfig;

/** Runs small Spring test classes, and checks which server each of them gets and when it stops. */
class SpringTest {
    private static final String CLASSPATH = System.getProperty("surefire.test.class.path", System.getProperty("java.class.path"));

    /** The server that the last test class has used. */
    private static WheelMQ used;

    @Test
    void classesWithOneContext_shareItsServerUntilItCloses() {
        WheelMQ server = run(First.class);
        assertSame(server, run(Second.class));
        assertNull(System.getProperty("rocketmq.name-server"));
        assertSame(server, run(DirtyAfter.class));
        assertFalse(server.process().running());
    }

    @Test
    void otherSettingsOrAnotherContext_getAnotherServer() {
        WheelMQ server = run(First.class);
        assertTrue(run(OtherSettings.class).clock().state().virtual());
        assertNotSame(server, run(OtherContext.class));
        assertSame(server, run(Second.class));
    }

    @Test
    void contextThatIsDiscardedBeforeTheClass_takesItsServerAlong() {
        WheelMQ server = run(First.class);
        assertNotSame(server, run(DirtyBefore.class));
        assertFalse(server.process().running());
    }

    @Test
    void contextThatLoadsBeforeTheClassStarts_startsTheServer() {
        assertTrue(run(OneInstance.class).process().running());
    }

    @Test
    void contextThatFailsToLoad_leavesNoServer() {
        execute(Broken.class).testEvents().assertStatistics(events -> events.failed(1));
        assertFalse(used.process().running());
    }

    @Test
    void staticField_keepsItsServerForTheCachedContext() {
        assertSame(run(Field.class), run(InheritedField.class));
    }

    @Test
    void extension_worksWithoutSpring() throws Exception {
        String withoutSpring = Arrays.stream(CLASSPATH.split(File.pathSeparator))
            .filter(entry -> !new File(entry).getName().startsWith("spring-")).collect(Collectors.joining(File.pathSeparator));
        runInNewJvm(WithoutSpring.class, withoutSpring, "");
    }

    @Test
    void compatibilitySetting_givesEachClassItsOwnServer() throws Exception {
        runInNewJvm(AsInRelease030.class, CLASSPATH, "0.3.0");
    }

    /** The extension reads the classpath and the compatibility setting only once. */
    private static void runInNewJvm(Class<?> main, String classpath, String compat) throws Exception {
        Process jvm = new ProcessBuilder(Paths.get(System.getProperty("java.home"), "bin", "java").toString(),
            "-XX:TieredStopAtLevel=1", "-Dwheelmq.compat=" + compat, "-cp", classpath, main.getName()).redirectErrorStream(true).start();
        String output = Streams.text(jvm.getInputStream());
        assertEquals(0, jvm.waitFor(), output);
    }

    private static EngineExecutionResults execute(Class<?> test) {
        used = null;
        return EngineTestKit.engine("junit-jupiter").selectors(selectClass(test)).execute();
    }

    private static WheelMQ run(Class<?> test) {
        EngineExecutionResults results = execute(test);
        results.allEvents().failed().stream().forEach(event -> {
            throw new AssertionError(test.getSimpleName(), event.getRequiredPayload(TestExecutionResult.class).getThrowable().get());
        });
        assertTrue(results.testEvents().succeeded().count() > 0);
        return used;
    }

    @Configuration
    static class Application {
    }

    @WheelMQTest(topics = "orders:1")
    @SpringJUnitConfig(Application.class)
    abstract static class Base {
        @Autowired
        private WheelMQ bean;

        @BeforeAll
        static void remember(WheelMQ mq) {
            used = mq;
        }

        @Test
        void everyWayLeadsToOneServer(WheelMQ parameter, @Autowired WheelMQ autowired, @Autowired Environment environment) {
            assertSame(used, bean);
            assertSame(used, parameter);
            assertSame(used, autowired);
            assertEquals(used.nameServer(), System.getProperty("rocketmq.namesrv.addr"));
            assertEquals(used.nameServer(), environment.getProperty("rocketmq.name-server"));
            assertEquals(used.endpoints(), environment.getProperty("rocketmq.push-consumer.endpoints"));
            assertNull(environment.getProperty("rocketmq.simple-consumer.endpoints"));
            assertTrue(used.process().running());
        }
    }

    static class First extends Base {
    }

    static class Second extends Base {
        @Nested
        class Inside {
            @Test
            void sharesTheServer(@Autowired WheelMQ mq) {
                assertSame(used, mq);
            }
        }
    }

    @DirtiesContext
    static class DirtyAfter extends Base {
    }

    @DirtiesContext(classMode = DirtiesContext.ClassMode.BEFORE_CLASS)
    static class DirtyBefore extends Base {
    }

    @WheelMQTest(virtualClock = true)
    static class OtherSettings extends Base {
    }

    @TestPropertySource(properties = "context=other")
    static class OtherContext extends Base {
    }

    @TestInstance(TestInstance.Lifecycle.PER_CLASS)
    @TestPropertySource(properties = "context=early")
    static class OneInstance extends Base {
    }

    @SpringJUnitConfig(BrokenBean.class)
    static class Broken extends Base {
    }

    static class BrokenBean {
        BrokenBean() {
            throw new IllegalStateException("on purpose");
        }
    }

    @SpringJUnitConfig(Application.class)
    static class Field {
        @RegisterExtension
        static final WheelMQExtension MQ = WheelMQExtension.builder().withoutSystemProperties().build();

        @DynamicPropertySource
        static void address(DynamicPropertyRegistry registry) {
            String address = MQ.nameServer();
            registry.add("address", () -> address);
        }

        @Test
        void contextHasTheAddress(@Value("${address}") String address) {
            used = MQ.server();
            assertEquals(used.nameServer(), address);
        }
    }

    static class InheritedField extends Field {
    }

    @WheelMQTest
    @SpringJUnitConfig(Application.class)
    static class AsInRelease030 {
        public static void main(String[] args) {
            WheelMQ first = run(AsInRelease030.class);
            assertFalse(first.process().running());
            assertNotSame(first, run(AsInRelease030.class));
        }

        @Test
        void remembersItsServer(WheelMQ mq) {
            used = mq;
        }
    }

    @WheelMQTest
    static class WithoutSpring {
        public static void main(String[] args) {
            run(WithoutSpring.class);
        }

        @Test
        void serves(WheelMQ mq) {
            assertFalse(WheelMQExtension.SPRING);
            assertEquals(0, mq.produce("orders", "x").queueOffset());
        }
    }
}
