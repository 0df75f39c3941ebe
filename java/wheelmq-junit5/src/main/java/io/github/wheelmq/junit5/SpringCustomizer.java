package io.github.wheelmq.junit5;

import java.lang.reflect.Modifier;
import java.util.List;
import org.springframework.context.ConfigurableApplicationContext;
import org.springframework.core.annotation.AnnotatedElementUtils;
import org.springframework.test.context.ContextConfigurationAttributes;
import org.springframework.test.context.ContextCustomizer;
import org.springframework.test.context.ContextCustomizerFactory;
import org.springframework.test.context.MergedContextConfiguration;

/**
 * Adds the server of a {@link WheelMQTest} to an application context, as a bean and as properties. A customizer is part of
 * Spring's cache key, so classes with different settings get different contexts.
 */
final class SpringCustomizer implements ContextCustomizer {
    private final WheelMQTest annotation;

    private SpringCustomizer(WheelMQTest annotation) {
        this.annotation = annotation;
    }

    @Override
    public void customizeContext(ConfigurableApplicationContext context, MergedContextConfiguration configuration) {
        WheelMQ server = SpringContext.attach(context, configuration.getTestClass(), annotation);
        context.getBeanFactory().registerSingleton("wheelMQ", server);
        SpringProperties.addTo(context.getEnvironment(), server);
    }

    @Override
    public boolean equals(Object other) {
        return other instanceof SpringCustomizer && annotation.equals(((SpringCustomizer) other).annotation);
    }

    @Override
    public int hashCode() {
        return annotation.hashCode();
    }

    /** Spring finds this class through META-INF/spring.factories, and calls it for every test class. */
    static final class Factory implements ContextCustomizerFactory {
        @Override
        public ContextCustomizer createContextCustomizer(Class<?> testClass, List<ContextConfigurationAttributes> attributes) {
            WheelMQTest annotation = AnnotatedElementUtils.findMergedAnnotation(testClass, WheelMQTest.class);
            if (annotation != null) {
                return annotation.perMethod() || !WheelMQExtension.SPRING ? null : new SpringCustomizer(annotation);
            }
            boolean nested = testClass.isMemberClass() && !Modifier.isStatic(testClass.getModifiers());
            return nested ? createContextCustomizer(testClass.getEnclosingClass(), attributes) : null;
        }
    }
}
