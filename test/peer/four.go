package peer

import (
	"context"
	"path/filepath"
)

// Four is the kind of a RocketMQ 4.9.7 broker. Only Part.Command knows it.
const Four = "four"

// FourClasspath resolves the jars of that broker.
func FourClasspath(ctx context.Context) (string, error) {
	p, err := BuildMaven(ctx, filepath.Join(sourceDir(), "four"))
	if err != nil {
		return "", err
	}
	return p.Classpath, nil
}
