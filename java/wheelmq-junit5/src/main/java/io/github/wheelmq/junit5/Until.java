package io.github.wheelmq.junit5;

import com.google.gson.JsonObject;

/** A condition that the server evaluates while it advances the clock. */
public final class Until {
    private final JsonObject json;

    private Until(JsonObject json) {
        this.json = json;
    }

    /**
     * Holds when a topic has at least {@code count} messages.
     *
     * @param topic its name, {@code %DLQ%group} for dead letters
     * @param count how many
     * @return the condition
     */
    public static Until messages(String topic, long count) {
        return counted("topic", topic, "messages", count);
    }

    /**
     * Holds when a group has successfully consumed at least {@code count} messages since the last start or clear.
     *
     * @param group its name
     * @param count how many
     * @return the condition
     */
    public static Until consumed(String group, long count) {
        return counted("group", group, "consumed", count);
    }

    /**
     * Holds when no message is pending and clients have finished their work.
     *
     * @return the condition
     */
    public static Until idle() {
        JsonObject json = new JsonObject();
        json.addProperty("idle", true);
        return new Until(json);
    }

    /**
     * Both hold.
     *
     * @param other a condition of another kind than this
     * @return the condition
     */
    public Until and(Until other) {
        JsonObject both = json.deepCopy();
        other.json.entrySet().forEach(member -> {
            if (both.has(member.getKey())) {
                throw new IllegalArgumentException("both conditions set \"" + member.getKey() + "\"");
            }
            both.add(member.getKey(), member.getValue());
        });
        return new Until(both);
    }

    private static Until counted(String key, String name, String countKey, long count) {
        JsonObject json = new JsonObject();
        json.addProperty(key, name);
        json.addProperty(countKey, count);
        return new Until(json);
    }

    JsonObject json() {
        return json;
    }

    @Override
    public String toString() {
        return json.toString();
    }
}
