package com.github.wheelmq.clienttest;

import java.util.concurrent.Callable;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import org.apache.rocketmq.acl.common.AclClientRPCHook;
import org.apache.rocketmq.acl.common.SessionCredentials;
import org.apache.rocketmq.client.ClientConfig;
import org.apache.rocketmq.client.consumer.DefaultMQPullConsumer;
import org.apache.rocketmq.client.consumer.DefaultMQPushConsumer;
import org.apache.rocketmq.client.consumer.listener.ConsumeConcurrentlyStatus;
import org.apache.rocketmq.client.consumer.listener.MessageListenerConcurrently;
import org.apache.rocketmq.client.consumer.rebalance.AllocateMessageQueueAveragely;
import org.apache.rocketmq.client.exception.MQBrokerException;
import org.apache.rocketmq.client.producer.DefaultMQProducer;
import org.apache.rocketmq.client.producer.LocalTransactionState;
import org.apache.rocketmq.client.producer.TransactionListener;
import org.apache.rocketmq.client.producer.TransactionMQProducer;
import org.apache.rocketmq.common.consumer.ConsumeFromWhere;
import org.apache.rocketmq.common.message.Message;
import org.apache.rocketmq.common.message.MessageExt;
import org.apache.rocketmq.common.message.MessageQueue;
import org.apache.rocketmq.remoting.RPCHook;
import org.apache.rocketmq.remoting.netty.TlsSystemConfig;

/**
 * Sends to and pulls from topic T of a protected server, and prints each verdict.
 *
 * <p>The arguments are a topic, then attempts: {@code name,nameServer,user,secret,tls,certPath,keyPath}. The first
 * attempt also takes a message of that topic through a transaction and two retries.
 */
public final class Credentials {
    private static final int PATIENCE_MILLIS = 2 * Lab.CALL_MILLIS;
    private static final int NO_PERMISSION = 16;
    private static final byte[] BODY = {1};

    private final String name;
    private final String nameServer;
    private final RPCHook hook;
    private final boolean tls;

    private Credentials(String attempt) {
        String[] parts = attempt.split(",", -1);
        name = parts[0];
        nameServer = parts[1];
        hook = parts[2].isEmpty() ? null : new AclClientRPCHook(new SessionCredentials(parts[2], parts[3]));
        tls = Boolean.parseBoolean(parts[4]);
        // A client reads these when it starts.
        TlsSystemConfig.tlsTestModeEnable = parts[5].isEmpty();
        TlsSystemConfig.tlsClientCertPath = parts[5];
        TlsSystemConfig.tlsClientKeyPath = parts[6];
    }

    public static void main(String[] args) {
        int exitCode = 1;
        try {
            new Credentials(args[1]).commitAndRetry(args[0]);
            for (int i = 1; i < args.length; i++) {
                new Credentials(args[i]).sendAndPull();
            }
            exitCode = 0;
        } catch (Throwable e) {
            e.printStackTrace();
        }
        // Shutting a client down takes seconds.
        Runtime.getRuntime().halt(exitCode);
    }

    private <C extends ClientConfig> C configure(C client) {
        client.setNamesrvAddr(nameServer);
        client.setInstanceName(name);
        client.setUseTLS(tls);
        // With no or a foreign certificate no answer comes, and the client may wait for its whole timeout.
        client.setMqClientApiTimeout(name.contains("-certificate") ? 1_000 : PATIENCE_MILLIS);
        return client;
    }

    private void sendAndPull() throws Exception {
        DefaultMQProducer producer = configure(new DefaultMQProducer("shop", hook));
        producer.start();
        report("send", () -> producer.send(new Message("T", BODY), PATIENCE_MILLIS));
        DefaultMQPullConsumer consumer = configure(new DefaultMQPullConsumer("G", hook));
        consumer.start();
        MessageQueue queue = new MessageQueue("T", "broker-a", 0);
        report("pull", () -> consumer.pull(queue, "*", 0, 1, PATIENCE_MILLIS).getMsgFoundList().get(0));
    }

    private void report(String action, Callable<?> call) {
        String verdict = "served";
        try {
            call.call();
        } catch (Exception e) {
            verdict = "unconnected " + e;
            for (Throwable cause = e; cause != null; cause = cause.getCause()) {
                if (cause instanceof MQBrokerException) {
                    MQBrokerException refusal = (MQBrokerException) cause;
                    verdict = refusal.getResponseCode() == NO_PERMISSION ? refusal.getErrorMessage() : cause.toString();
                }
            }
        }
        System.out.println("\n" + name + " " + action + " " + verdict);
    }

    private void commitAndRetry(String topic) throws Exception {
        TransactionMQProducer producer = configure(new TransactionMQProducer("ledger", hook));
        producer.setSendMsgTimeout(PATIENCE_MILLIS);
        producer.setTransactionListener(new TransactionListener() {
            @Override
            public LocalTransactionState executeLocalTransaction(Message message, Object unused) {
                return LocalTransactionState.COMMIT_MESSAGE;
            }

            @Override
            public LocalTransactionState checkLocalTransaction(MessageExt message) {
                return LocalTransactionState.COMMIT_MESSAGE;
            }
        });
        producer.start();
        producer.sendMessageInTransaction(new Message(topic, BODY), null);

        CountDownLatch deliveries = new CountDownLatch(3);
        DefaultMQPushConsumer consumer =
                configure(new DefaultMQPushConsumer("G" + topic, hook, new AllocateMessageQueueAveragely()));
        consumer.setConsumeFromWhere(ConsumeFromWhere.CONSUME_FROM_FIRST_OFFSET);
        consumer.subscribe(topic, "*");
        consumer.registerMessageListener((MessageListenerConcurrently) (messages, context) -> {
            deliveries.countDown();
            return deliveries.getCount() > 0
                    ? ConsumeConcurrentlyStatus.RECONSUME_LATER
                    : ConsumeConcurrentlyStatus.CONSUME_SUCCESS;
        });
        consumer.start();
        if (!deliveries.await(PATIENCE_MILLIS, TimeUnit.MILLISECONDS)) {
            throw new IllegalStateException(deliveries.getCount() + " deliveries are missing");
        }
    }
}
