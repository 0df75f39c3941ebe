package com.example.orders;

import static org.mockito.Mockito.mock;
import static org.mockito.Mockito.reset;
import static org.mockito.Mockito.when;

import com.example.orders.PaymentProvider.Status;
import io.github.wheelmq.junit5.WheelMQ;
import io.github.wheelmq.junit5.WheelMQTest;
import java.util.UUID;
import org.junit.jupiter.api.BeforeEach;
import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.boot.test.context.SpringBootTest;
import org.springframework.boot.test.context.TestConfiguration;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Import;
import org.springframework.context.annotation.Primary;

/** All test classes share one Spring context and its server. Each test starts with no messages and a new order ID. */
@SpringBootTest
@WheelMQTest(virtualClock = true, topics = {"order-timeout", "order-paid"}, config = "recallMessageEnable=true")
@Import(OrderTestBase.Mocks.class)
abstract class OrderTestBase {
    final String id = UUID.randomUUID().toString();

    @Autowired
    WheelMQ mq;

    @Autowired
    OrderService orders;

    @Autowired
    PaymentProvider provider;

    @BeforeEach
    void startClean() {
        mq.clear();
        reset(provider);
        when(provider.status(id)).thenReturn(Status.RECEIVED);
    }

    /** Works with every Spring Boot version, unlike {@code @MockBean} and {@code @MockitoBean}. */
    @TestConfiguration
    static class Mocks {
        @Bean
        @Primary
        PaymentProvider mockProvider() {
            return mock(PaymentProvider.class);
        }
    }
}
