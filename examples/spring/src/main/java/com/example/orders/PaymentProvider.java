package com.example.orders;

import org.springframework.stereotype.Component;

/** Stands in for a remote payment service. The tests replace it with a mock. */
@Component
public class PaymentProvider {
    /** The state of an order's payment. */
    public enum Status { RECEIVED, DECLINED, PENDING }

    public Status status(String orderId) {
        return Status.RECEIVED;
    }

    public void sendInvoice(String orderId) {
        System.out.println("Sent the invoice for order " + orderId);
    }
}
