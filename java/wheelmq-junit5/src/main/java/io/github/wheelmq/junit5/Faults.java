package io.github.wheelmq.junit5;

/** The fault rules of a server. They survive restarts; a clear or a reset removes them. */
public final class Faults {
    private final TestApi api;

    Faults(TestApi api) {
        this.api = api;
    }

    /**
     * Activates a rule.
     *
     * @param fault the rule
     * @return the active rule
     */
    public ActiveFault add(Fault fault) {
        return new ActiveFault(api, api.post("/test/faults", fault.json(), ActiveFault.State.class).id);
    }

    /** Removes every rule. */
    public void clear() {
        api.delete("/test/faults");
    }
}
