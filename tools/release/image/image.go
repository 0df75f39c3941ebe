package main

import (
	"debug/buildinfo"
	"fmt"
	"time"

	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/empty"
	"github.com/google/go-containerregistry/pkg/v1/mutate"
)

// user is the conventional "nonroot" ID. It is numeric so that Kubernetes can verify runAsNonRoot.
const user = 65532

// runDir lets healthcheck find the container's servers. Every engine makes this directory writable, even with a read-only root.
const runDir = "WHEELMQ_RUN_DIR=/dev/shm"

// platformOf returns the platform of a binary that can run in an empty root.
func platformOf(binary string) (*v1.Platform, error) {
	info, err := buildinfo.ReadFile(binary)
	if err != nil {
		return nil, err
	}
	settings := map[string]string{}
	for _, s := range info.Settings {
		settings[s.Key] = s.Value
	}
	if settings["GOOS"] != "linux" || settings["CGO_ENABLED"] != "0" {
		return nil, fmt.Errorf("%s: want a build with GOOS=linux and CGO_ENABLED=0", binary)
	}
	return &v1.Platform{OS: "linux", Architecture: settings["GOARCH"]}, nil
}

// A variant is the image of one tag for one platform.
type variant struct {
	tag    string
	layer  v1.Layer
	config v1.Config
}

// plainVariants returns the images that hold only the binary. They share their layer.
func (r release) plainVariants(binary string) ([]variant, error) {
	layer, err := files{
		"LICENSES":    {mode: 0o644, source: r.licenses},
		"bin/":        {mode: 0o755},
		"bin/wheelmq": {mode: 0o755, source: binary},
		// Group 0 may write, because OpenShift runs images as an arbitrary user of that group.
		"data/": {mode: 0o775, uid: user},
	}.layer(r.created)
	return []variant{
		{r.version, layer, r.plainConfig("serve")},
		{r.version + "-test", layer, r.plainConfig("serve", "--memory", "--virtual-clock", "--test-api")},
	}, err
}

func (r release) plainConfig(command ...string) v1.Config {
	return v1.Config{
		Entrypoint: []string{"/bin/wheelmq"},
		Cmd:        command,
		Env:        []string{"PATH=/bin", runDir},
		User:       fmt.Sprintf("%d:%d", user, user),
		// The default store is relative, so it stays on the volume when a user replaces the command.
		WorkingDir:   "/data",
		Volumes:      map[string]struct{}{"/data": {}},
		ExposedPorts: map[string]struct{}{"9876/tcp": {}},
		Healthcheck: &v1.HealthConfig{
			Test:     []string{"CMD", "/bin/wheelmq", "healthcheck"},
			Interval: 5 * time.Second, Timeout: 10 * time.Second, StartPeriod: 5 * time.Minute, Retries: 3,
		},
		Labels: r.labels("Apache-2.0"),
	}
}

func (r release) labels(licenses string) map[string]string {
	return map[string]string{
		"org.opencontainers.image.source":   "https://github.com/wheelmq/wheelmq",
		"org.opencontainers.image.version":  r.version,
		"org.opencontainers.image.revision": r.commit,
		"org.opencontainers.image.licenses": licenses,
	}
}

func (r release) image(v variant, platform *v1.Platform) (v1.Image, error) {
	created := v1.Time{Time: r.created}
	base, err := mutate.ConfigFile(empty.Image, &v1.ConfigFile{
		OS: platform.OS, Architecture: platform.Architecture, Created: created, RootFS: v1.RootFS{Type: "layers"}, Config: v.config,
	})
	if err != nil {
		return nil, err
	}
	return mutate.Append(base, mutate.Addendum{Layer: v.layer, History: v1.History{Created: created}})
}
