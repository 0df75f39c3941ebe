package lifecycle;

import java.util.concurrent.CompletableFuture;
import org.apache.rocketmq.client.producer.SendCallback;
import org.apache.rocketmq.client.producer.SendResult;
import org.apache.rocketmq.client.producer.SendStatus;

/** The result of a send over the remoting protocol. */
final class Outcome implements SendCallback {
    private final CompletableFuture<SendResult> result = new CompletableFuture<>();

    @Override
    public void onSuccess(SendResult sent) {
        result.complete(sent);
    }

    @Override
    public void onException(Throwable cause) {
        result.completeExceptionally(cause);
    }

    /** Waits for the result. The client reports a failed replication as a status, not as an exception. */
    void requireStored() {
        SendStatus status = result.join().getSendStatus();
        if (status != SendStatus.SEND_OK) {
            throw new IllegalStateException(status.name());
        }
    }
}
