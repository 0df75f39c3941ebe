package io.github.wheelmq.junit5;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.File;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.Paths;
import java.util.Optional;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.DisabledOnOs;
import org.junit.jupiter.api.condition.OS;
import org.junit.jupiter.api.io.TempDir;

class BinaryTest {
    @TempDir
    Path dir;

    @Test
    void withoutABinary_theErrorSaysWhatToDo() {
        WheelMQException e = assertThrows(WheelMQException.class, () -> Binary.find(null, null, "", dir));
        assertEquals("start", e.kind());
        for (String way : new String[] {"wheelmq.binary", "WHEELMQ_BIN", "PATH"}) {
            assertTrue(e.getMessage().contains(way), e.getMessage());
        }
    }

    @Test
    void settingThatNamesNoProgram_isNamed() {
        Path none = dir.resolve("none");
        WheelMQException e = assertThrows(WheelMQException.class, () -> Binary.find(none.toString(), null, "", dir));
        assertTrue(e.getMessage().contains("system property wheelmq.binary") && e.getMessage().contains(none.toString()), e.getMessage());
        e = assertThrows(WheelMQException.class, () -> Binary.find("", dir.toString(), "", dir));
        assertTrue(e.getMessage().contains("environment variable WHEELMQ_BIN"), e.getMessage());
    }

    @Test
    void propertyComesBeforeEnvironmentBeforePath() throws IOException {
        Path first = program("first");
        Path second = program("second");
        Path third = program(Binary.NAME);
        assertEquals(first, Binary.find(first.toString(), second.toString(), dir.toString(), dir));
        assertEquals(second, Binary.find(null, second.toString(), dir.toString(), dir));
        assertEquals(third, Binary.find(null, null, "/nowhere" + File.pathSeparator + dir, dir));
    }

    @Test
    void path_mayHaveMalformedAndQuotedEntries() throws IOException {
        assertEquals(program(Binary.NAME), Binary.find(null, null, "a\0|b" + File.pathSeparator + "\"" + dir + "\"", dir));
    }

    @Test
    void checkout_isFoundFromBelow() throws IOException {
        Path below = Files.createDirectories(dir.resolve("java/module"));
        TextFiles.write(dir.resolve("java/go.mod"), "module example.com/other\n");
        assertEquals(Optional.empty(), Binary.checkout(below));
        TextFiles.write(dir.resolve("go.mod"), "module github.com/wheelmq/wheelmq\n\ngo 1.26\n");
        assertEquals(Optional.of(dir), Binary.checkout(below));
    }

    @Test
    void checkout_isBuiltWhenThereIsNoBinary() throws Exception {
        Path built = Binary.find(null, null, "", Paths.get("").toAbsolutePath());
        Process version = new ProcessBuilder(built.toString(), "version").start();
        assertTrue(Streams.text(version.getInputStream()).startsWith("wheelmq "));
        assertEquals(0, version.waitFor());
        assertEquals(built, Binary.find(null, null, "", Paths.get("").toAbsolutePath()));
    }

    @Test
    @DisabledOnOs(value = OS.WINDOWS, disabledReason = "the program is a shell script")
    void programThatDoesNotServe_isShownWithWhatItSaid() throws IOException {
        Path broken = program("broken");
        TextFiles.write(broken, "#!/bin/sh\necho this is not it >&2\nexit 3\n");
        WheelMQException e = assertThrows(WheelMQException.class, () -> WheelMQ.builder().binary(broken).start());
        assertEquals("start", e.kind());
        assertTrue(e.getMessage().contains("exit code 3") && e.getMessage().contains("this is not it"), e.getMessage());
    }

    private Path program(String name) throws IOException {
        Path file = Files.createFile(dir.resolve(name));
        assertTrue(file.toFile().setExecutable(true));
        return file;
    }
}
