package com.example.orders;

import static org.assertj.core.api.Assertions.assertThat;
import static org.mockito.Mockito.never;
import static org.mockito.Mockito.times;
import static org.mockito.Mockito.verify;
import static org.mockito.Mockito.when;

import com.example.orders.PaymentProvider.Status;
import java.time.Duration;
import org.junit.jupiter.api.Test;

/** Transactional messages. The clock waits for the producer's commits and for its responses to checks. */
class PaymentTest extends OrderTestBase {
    @Test
    void paymentIsCommittedAndBilled() {
        orders.place(id);
        orders.pay(id);

        mq.clock().advance(Duration.ofHours(1));

        assertThat(orders.state(id)).isEqualTo(OrderState.PAID);
        verify(provider, times(1)).status(id);
        verify(provider).sendInvoice(id);
    }

    @Test
    void pendingPaymentIsCommittedByATransactionCheck() {
        when(provider.status(id)).thenReturn(Status.PENDING, Status.RECEIVED);
        orders.place(id);
        orders.pay(id);
        assertThat(orders.state(id)).isEqualTo(OrderState.PLACED);

        mq.clock().advance(Duration.ofHours(1));

        assertThat(orders.state(id)).isEqualTo(OrderState.PAID);
        verify(provider, times(2)).status(id);
        verify(provider).sendInvoice(id);
    }

    @Test
    void declinedPaymentIsRolledBack() {
        when(provider.status(id)).thenReturn(Status.DECLINED);
        orders.place(id);
        orders.pay(id);

        mq.clock().advanceUntil(() -> orders.state(id) == OrderState.TIMED_OUT, Duration.ofHours(1));

        verify(provider, never()).sendInvoice(id);
    }
}
