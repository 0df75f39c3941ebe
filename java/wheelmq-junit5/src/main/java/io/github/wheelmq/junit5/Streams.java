package io.github.wheelmq.junit5;

import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.nio.charset.StandardCharsets;

/** Reads whole streams, which Java 8 has no method for. */
final class Streams {
    private Streams() {
    }

    static String text(InputStream in) throws IOException {
        return new String(read(in, Integer.MAX_VALUE), StandardCharsets.UTF_8);
    }

    /** Reads to the end of the stream, and fails if it is longer than the limit. */
    static byte[] read(InputStream in, int limit) throws IOException {
        ByteArrayOutputStream content = new ByteArrayOutputStream();
        byte[] buffer = new byte[8192];
        for (int count = in.read(buffer); count >= 0; count = in.read(buffer)) {
            if (count > limit - content.size()) {
                throw new IOException("the content exceeds " + limit + " bytes");
            }
            content.write(buffer, 0, count);
        }
        return content.toByteArray();
    }
}
