package com.example.orders;

/** An order starts as PLACED and moves to exactly one of the other states. */
public enum OrderState {
    PLACED, PAID, CANCELED, TIMED_OUT
}
