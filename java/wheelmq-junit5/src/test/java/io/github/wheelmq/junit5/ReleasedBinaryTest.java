package io.github.wheelmq.junit5;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import com.sun.net.httpserver.HttpServer;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.Paths;
import java.util.zip.ZipEntry;
import java.util.zip.ZipOutputStream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class ReleasedBinaryTest {
    private static final String SHA256 = "ba7816bf8f01cfea414140de5dae2223b00361a396177a9cb410ff61f20015ad";
    private static final ReleasedBinary ABC = new ReleasedBinary("1.2.3", "linux-arm64", SHA256);

    @TempDir
    Path mirror;

    @TempDir
    Path cache;

    @Test
    void download_isCached() throws IOException {
        publish("abc");
        HttpServer server = HttpServer.create(new InetSocketAddress("127.0.0.1", 0), 0);
        server.createContext("/", exchange -> {
            exchange.sendResponseHeaders(200, 0);
            Files.copy(Paths.get(mirror + exchange.getRequestURI().getPath()), exchange.getResponseBody());
            exchange.close();
        });
        server.start();
        try {
            assertTrue(Files.isExecutable(ABC.install(cache, "http://127.0.0.1:" + server.getAddress().getPort() + "/")));
            String refusal = refusal(cache.resolve("other"), "http://me:secret@127.0.0.1:" + server.getAddress().getPort());
            assertTrue(refusal.contains("credentials") && !refusal.contains("secret"), refusal);
        } finally {
            server.stop(0);
        }
        assertEquals("abc", TextFiles.read(ABC.install(cache, mirror + "/gone")));
    }

    @Test
    void damagedCache_isReplaced() throws IOException {
        publish("abc");
        TextFiles.write(ABC.install(cache, mirror.toString()), "ab");
        assertEquals("abc", TextFiles.read(ABC.install(cache, mirror.toUri().toString())));
    }

    @Test
    void missingOrWrongFile_isRefusedWithItsCause() throws IOException {
        Path unused = cache.resolve("unused");
        assertTrue(refusal(unused, mirror.toString()).contains("io.github.wheelmq:wheelmq-binary:1.2.3:linux-arm64"));
        Path jar = publish("abd");
        assertTrue(refusal(unused, mirror.toString()).contains("SHA-256"));
        TextFiles.write(jar, "<html>Please log in</html>");
        assertTrue(refusal(unused, mirror.toString()).contains("not a jar"));
        assertFalse(Files.exists(unused));
    }

    @Test
    void platforms_haveGoNames() {
        assertEquals("darwin-amd64", ReleasedBinary.platform("Mac OS X", "x86_64"));
        assertEquals("linux-arm64", ReleasedBinary.platform("Linux", "aarch64"));
        assertEquals("windows-amd64", ReleasedBinary.platform("Windows Server 2022", "amd64"));
    }

    @Test
    void windowsBinary_isUnpackedAsAnExe() throws IOException {
        publish("windows-amd64", "abc");
        Path binary = new ReleasedBinary("1.2.3", "windows-amd64", SHA256).install(cache, mirror.toString());
        assertEquals(cache.resolve("wheelmq-1.2.3-windows-amd64.exe"), binary);
        assertEquals("abc", TextFiles.read(binary));
    }

    private static String refusal(Path cache, String mirror) {
        return assertThrows(WheelMQException.class, () -> ABC.install(cache, mirror)).getMessage();
    }

    private Path publish(String content) throws IOException {
        return publish("linux-arm64", content);
    }

    private Path publish(String platform, String content) throws IOException {
        Path jar = Files.createDirectories(mirror.resolve("io/github/wheelmq/wheelmq-binary/1.2.3"))
            .resolve("wheelmq-binary-1.2.3-" + platform + ".jar");
        try (ZipOutputStream zip = new ZipOutputStream(Files.newOutputStream(jar))) {
            zip.putNextEntry(new ZipEntry("io/github/wheelmq/binary/" + platform + "/wheelmq"));
            zip.write(content.getBytes(StandardCharsets.UTF_8));
        }
        return jar;
    }
}
