package peer

import (
	"context"
	"os"
	"path/filepath"
)

// withNewest puts the broker, store and remoting of RocketMQ 5.5.1 before a classpath. They are faster than those of
// 5.5.0, so benchmarks compare with them.
func withNewest(ctx context.Context, classpath string) (string, error) {
	p, err := BuildMaven(ctx, filepath.Join(sourceDir(), "newest"))
	if err != nil {
		return "", err
	}
	return p.Classpath + string(os.PathListSeparator) + classpath, nil
}
