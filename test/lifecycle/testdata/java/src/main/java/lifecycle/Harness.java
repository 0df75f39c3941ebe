package lifecycle;

import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.nio.charset.StandardCharsets;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.concurrent.Executors;

/** The application's side of the protocol that process_test.go describes. */
final class Harness {
    static final int DELAY_SECONDS = 5;

    record Send(String mode, String topic, String body, int key) {
        byte[] bytes() {
            return body.getBytes(StandardCharsets.UTF_8);
        }
    }

    interface Role {
        void run(String server, String name) throws Exception;
    }

    interface Sender {
        void send(Send send) throws Exception;
    }

    interface Poller {
        void poll() throws Exception;
    }

    private static final BufferedReader INPUT = new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8));
    private static volatile boolean stopping;

    private Harness() {
    }

    /** Runs the requested role and exits, because the clients leave threads behind. */
    static void run(String[] args, Role producer, Role consumer) {
        try {
            (args[0].equals("produce") ? producer : consumer).run(args[1], args[2]);
        } catch (Exception e) {
            e.printStackTrace();
            System.exit(1);
        }
        System.exit(0);
    }

    /** Sends what the suite asks for until the input ends. */
    static void serveSends(Sender sender) throws IOException {
        var threads = Executors.newCachedThreadPool();
        report("ready", "-");
        for (String line = INPUT.readLine(); line != null; line = INPUT.readLine()) {
            String[] words = line.split(" ");
            var send = new Send(words[0], words[1], words[2], Integer.parseInt(words[3]));
            threads.execute(() -> {
                try {
                    sender.send(send);
                    report("sent", send.body());
                } catch (Exception e) {
                    report("failed", send.body() + " " + (e + " " + e.getCause()).replace('\n', ' '));
                }
            });
        }
    }

    /** Polls until the input ends, and finishes the last poll. */
    static void pollUntilStopped(Poller poller) throws Exception {
        var loop = Executors.newSingleThreadExecutor().submit(() -> {
            while (!stopping) {
                try {
                    poller.poll();
                } catch (Exception e) {
                    System.err.println("poll: " + e);
                    Thread.sleep(100);
                }
            }
            return null;
        });
        report("ready", "-");
        INPUT.readLine();
        stopping = true;
        loop.get();
    }

    /** Processes a message and returns whether that succeeded. */
    static boolean process(byte[] bytes, int retries) {
        var body = new String(bytes, StandardCharsets.UTF_8);
        if (retries == 0 && body.startsWith("retried")) {
            return false;
        }
        report("consumed", body);
        return true;
    }

    private static void report(String what, String text) {
        System.out.println("@ " + what + " " + ChronoUnit.MICROS.between(Instant.EPOCH, Instant.now()) + " " + text);
    }
}
