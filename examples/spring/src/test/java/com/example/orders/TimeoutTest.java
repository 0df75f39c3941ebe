package com.example.orders;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.github.wheelmq.junit5.Fault;
import java.time.Duration;
import org.junit.jupiter.api.Test;
import org.springframework.messaging.MessagingException;

/** Delayed messages. When {@code advance} returns, the listeners have handled everything that became due. */
class TimeoutTest extends OrderTestBase {
    @Test
    void unpaidOrderTimesOutAfter30Minutes() {
        orders.place(id);

        mq.clock().advance(Duration.ofMinutes(29));
        assertThat(orders.state(id)).isEqualTo(OrderState.PLACED);

        mq.clock().advance(Duration.ofMinutes(2));
        assertThat(orders.state(id)).isEqualTo(OrderState.TIMED_OUT);
    }

    @Test
    void cancelRecallsTheTimeout() throws Exception {
        orders.place(id);
        assertThat(mq.pending()).hasSize(1);

        orders.cancel(id);
        mq.clock().advance(Duration.ofHours(1));

        assertThat(mq.messages("order-timeout")).isEmpty();
        assertThat(orders.state(id)).isEqualTo(OrderState.CANCELED);
    }

    @Test
    void orderIsRejectedIfItsTimeoutCannotBeScheduled() {
        mq.faults().add(Fault.respond("SEND_MESSAGE_V2", "SYSTEM_BUSY").topic("order-timeout"));

        assertThatThrownBy(() -> orders.place(id)).isInstanceOf(MessagingException.class);
        assertThat(orders.state(id)).isNull();
    }
}
