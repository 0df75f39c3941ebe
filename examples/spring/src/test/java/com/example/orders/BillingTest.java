package com.example.orders;

import static org.assertj.core.api.Assertions.assertThat;
import static org.mockito.Mockito.doThrow;
import static org.mockito.Mockito.times;
import static org.mockito.Mockito.verify;

import io.github.wheelmq.junit5.Message;
import io.github.wheelmq.junit5.Until;
import java.time.Duration;
import org.junit.jupiter.api.Test;

/** Retries, which take almost five hours on a real clock. */
class BillingTest extends OrderTestBase {
    @Test
    void failedInvoiceIsRetried() {
        doThrow(new IllegalStateException("unavailable")).doNothing().when(provider).sendInvoice(id);
        orders.place(id);
        orders.pay(id);

        mq.clock().advanceUntil(Until.consumed("billing", 1), Duration.ofMinutes(1));

        verify(provider, times(2)).sendInvoice(id);
        assertThat(mq.dlq("billing")).isEmpty();
    }

    @Test
    void invoiceThatAlwaysFailsBecomesADeadLetter() {
        doThrow(new IllegalStateException("unavailable")).when(provider).sendInvoice(id);
        orders.place(id);
        orders.pay(id);

        mq.clock().advance(Duration.ofHours(5));

        verify(provider, times(17)).sendInvoice(id);
        assertThat(mq.dlq("billing")).extracting(Message::text).containsExactly(id);
    }
}
