package io.github.wheelmq.junit5;

import java.io.File;
import java.io.IOException;
import java.nio.channels.FileChannel;
import java.nio.channels.FileLock;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.Paths;
import java.nio.file.StandardOpenOption;
import java.util.Arrays;
import java.util.Optional;

/** Finds the server's binary, or builds it in a checkout of its source. */
final class Binary {
    static final String PROPERTY = "wheelmq.binary";
    static final String ENVIRONMENT = "WHEELMQ_BIN";
    static final String NAME = System.getProperty("os.name").startsWith("Windows") ? "wheelmq.exe" : "wheelmq";

    private static final String MODULE = "module github.com/wheelmq/wheelmq";

    private static Path built;

    private Binary() {
    }

    /** Tries the settings, the released binary, the PATH and the checkout around dir, in this order. */
    static Path find(String property, String environment, String searchPath, Path dir) {
        if (property != null && !property.isEmpty()) {
            return existing(property, "system property " + PROPERTY);
        }
        if (environment != null && !environment.isEmpty()) {
            return existing(environment, "environment variable " + ENVIRONMENT);
        }
        Optional<Path> installed = ReleasedBinary.find();
        if (!installed.isPresent()) {
            installed = onPath(searchPath == null ? "" : searchPath);
        }
        if (installed.isPresent()) {
            return installed.get();
        }
        return checkout(dir).map(root -> build(root, dir))
            .orElseThrow(() -> new WheelMQException("start", "no WheelMQ server found: name one with the system property "
                + PROPERTY + " or the environment variable " + ENVIRONMENT + ", or put `wheelmq` on the PATH. Releases of"
                + " this library include the server for Linux, macOS and Windows; elsewhere use wheelmq-testcontainers. See"
                + " https://github.com/wheelmq/wheelmq/blob/main/docs/reference/packages.md"));
    }

    static Path find() {
        return find(System.getProperty(PROPERTY), System.getenv(ENVIRONMENT), System.getenv("PATH"), Paths.get("").toAbsolutePath());
    }

    private static Path existing(String file, String source) {
        Path path = Paths.get(file).toAbsolutePath();
        if (!Files.isExecutable(path) || Files.isDirectory(path)) {
            throw new WheelMQException("start", source + " names " + path + ", which is not a program");
        }
        return path;
    }

    private static Optional<Path> onPath(String searchPath) {
        for (String dir : searchPath.split(File.pathSeparator)) {
            // On Windows, an entry may be quoted or malformed. Unlike Path, File does not throw on illegal characters.
            File file = new File(dir.replaceFirst("^\"(.*)\"$", "$1"), NAME);
            if (!dir.isEmpty() && file.isFile() && file.canExecute()) {
                return Optional.of(file.toPath().toAbsolutePath());
            }
        }
        return Optional.empty();
    }

    /** The root of the checkout that dir is in. */
    static Optional<Path> checkout(Path dir) {
        for (Path parent = dir; parent != null; parent = parent.getParent()) {
            Path mod = parent.resolve("go.mod");
            try {
                if (Files.isRegularFile(mod) && Files.readAllLines(mod).stream().anyMatch(line -> line.trim().equals(MODULE))) {
                    return Optional.of(parent);
                }
            } catch (IOException e) {
                throw new WheelMQException("start", "cannot read " + mod + ": " + e, e);
            }
        }
        return Optional.empty();
    }

    /** Builds once per JVM. The file lock keeps other JVMs from writing the same binary. */
    private static synchronized Path build(Path root, Path dir) {
        if (built != null) {
            return built;
        }
        Path target = dir.resolve("target").resolve("wheelmq");
        try {
            Files.createDirectories(target);
            try (FileChannel channel = FileChannel.open(target.resolve("lock"), StandardOpenOption.CREATE, StandardOpenOption.WRITE);
                FileLock lock = channel.lock()) {
                goBuild(root, target.resolve(NAME));
                lock.release();
            }
        } catch (IOException e) {
            throw new WheelMQException("start", "cannot build WheelMQ in " + target + ": " + e.getMessage()
                + "; install Go, or name a server with the environment variable " + ENVIRONMENT, e);
        }
        built = target.resolve(NAME);
        return built;
    }

    private static void goBuild(Path root, Path binary) throws IOException {
        ProcessBuilder command = new ProcessBuilder(Arrays.asList("go", "build", "-trimpath", "-o", binary.toString(), "./cmd/wheelmq"));
        command.directory(root.toFile()).redirectErrorStream(true).environment().put("CGO_ENABLED", "0");
        Process go = command.start();
        go.getOutputStream().close();
        String output = Streams.text(go.getInputStream());
        try {
            if (go.waitFor() != 0) {
                throw new WheelMQException("start", "go build in " + root + " failed:\n" + output);
            }
        } catch (InterruptedException e) {
            go.destroy();
            Thread.currentThread().interrupt();
            throw new WheelMQException("interrupted", "interrupted while WheelMQ was built", e);
        }
    }
}
