package io.github.wheelmq.testcontainers;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.FileAlreadyExistsException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.Paths;
import java.util.UUID;

/** The token of a user's reusable containers. It is random, because Testcontainers publishes ports on every interface. */
final class SavedToken {
    private SavedToken() {
    }

    static String get() {
        Path file = Paths.get(System.getProperty("user.home"), ".cache", "wheelmq", "testcontainers-token");
        try {
            if (!Files.exists(file)) {
                create(file);
            }
            return new String(Files.readAllBytes(file), StandardCharsets.UTF_8).trim();
        } catch (IOException e) {
            throw new UncheckedIOException("cannot keep the token of reusable containers in " + file
                + "; set your own with withEnv(\"WHEELMQ_TEST_TOKEN\", ...)", e);
        }
    }

    private static void create(Path file) throws IOException {
        // Only its owner can read a temporary file.
        Path staged = Files.createTempFile(Files.createDirectories(file.getParent()), "token", ".tmp");
        try {
            Files.write(staged, UUID.randomUUID().toString().getBytes(StandardCharsets.UTF_8));
            Files.move(staged, file);
        } catch (FileAlreadyExistsException anotherProcessWasFaster) {
            Files.delete(staged);
        }
    }
}
