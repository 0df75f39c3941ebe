package io.github.wheelmq.junit5;

import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.extension.ExtensionContext;
import org.junit.jupiter.api.extension.ParameterContext;
import org.junit.platform.commons.support.AnnotationSupport;
import org.springframework.beans.factory.support.DefaultSingletonBeanRegistry;
import org.springframework.context.ConfigurableApplicationContext;
import org.springframework.test.annotation.DirtiesContext;
import org.springframework.test.annotation.DirtiesContext.ClassMode;
import org.springframework.test.context.TestContext;
import org.springframework.test.context.TestContextManager;
import org.springframework.test.context.junit.jupiter.SpringExtension;

/**
 * Ties the server of a test class to the class's application context. Spring caches a context for later classes, and its
 * clients stay connected, so the context holds a reference to the server until it closes.
 *
 * <p>A server is identified by its declaration, which is the annotation or the extension in a field. This class never loads a
 * context, because other extensions and {@code @BeforeAll} methods may have to run first.
 */
final class SpringContext {
    /** Servers by holder and declaration. A holder is a running test class or an open application context. */
    private static final Map<List<Object>, SharedServer> SERVERS = new ConcurrentHashMap<>();

    private final Class<?> testClass;
    private final Object declaration;
    private final TestContext test;
    private final boolean discardsCachedContext;
    private final boolean loadsContext;

    SpringContext(Class<?> testClass, Object declaration) {
        this.testClass = testClass;
        this.declaration = declaration;
        test = new TestContextManager(testClass).getTestContext();
        discardsCachedContext = AnnotationSupport.findAnnotation(testClass, DirtiesContext.class).map(DirtiesContext::classMode)
            .filter(mode -> mode == ClassMode.BEFORE_CLASS || mode == ClassMode.BEFORE_EACH_TEST_METHOD).isPresent();
        loadsContext = discardsCachedContext || !test.hasApplicationContext();
    }

    /** Reports whether the test class, or a class around it, uses Spring's extension. */
    static boolean manages(ExtensionContext context) {
        return AnnotationSupport.findRepeatableAnnotations(context.getTestClass(), ExtendWith.class).stream()
            .flatMap(annotation -> Arrays.stream(annotation.value())).anyMatch(SpringExtension.class::isAssignableFrom)
            || context.getParent().filter(SpringContext::manages).isPresent();
    }

    static boolean resolves(ParameterContext parameter, ExtensionContext context) {
        return manages(context) && new SpringExtension().supportsParameter(parameter, context);
    }

    /** Gives a loading context the server of its test class, or a new one if the context loads before the class starts. */
    static WheelMQ attach(ConfigurableApplicationContext context, Class<?> testClass, WheelMQTest declaration) {
        SharedServer existing = SERVERS.getOrDefault(key(context.getParent(), declaration), SERVERS.get(key(testClass, declaration)));
        SharedServer shared = existing != null ? existing.retain() : new SharedServer(Settings.of(declaration));
        holdUntilClosed(context, declaration, shared);
        return shared.server();
    }

    /** Returns the server of the cached context, or null. */
    SharedServer server() {
        if (discardsCachedContext || !test.hasApplicationContext()) {
            return null;
        }
        return SERVERS.get(key(test.getApplicationContext(), declaration));
    }

    void classStarted(SharedServer shared) {
        SERVERS.put(key(testClass, declaration), shared);
    }

    /** Hands the server to a context that got its address some other way, such as a {@code @DynamicPropertySource}. */
    void classEnded() {
        SharedServer shared = SERVERS.remove(key(testClass, declaration));
        if (shared != null && loadsContext && test.hasApplicationContext()) {
            ConfigurableApplicationContext context = (ConfigurableApplicationContext) test.getApplicationContext();
            if (!SERVERS.containsKey(key(context, declaration))) {
                holdUntilClosed(context, declaration, shared.retain());
            }
        }
    }

    /** Spring destroys beans in reverse order, so a server that is attached during loading stops after its clients. */
    private static void holdUntilClosed(ConfigurableApplicationContext context, Object declaration, SharedServer shared) {
        List<Object> key = key(context, declaration);
        SERVERS.put(key, shared);
        ((DefaultSingletonBeanRegistry) context.getBeanFactory()).registerDisposableBean("wheelMQ@" + shared.server().http(), () -> {
            SERVERS.remove(key);
            shared.release();
        });
    }

    private static List<Object> key(Object holder, Object declaration) {
        return Arrays.asList(holder, declaration);
    }
}
