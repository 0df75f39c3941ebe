package chaos

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/wheelmq/wheelmq/test/ha/lab"
	"github.com/wheelmq/wheelmq/test/peer"
	"github.com/wheelmq/wheelmq/test/proxy/clients"
)

// The binaries are built with overlays, so that the product holds no clock to step, no record of its syncs and no fault
// to switch on.
const (
	soundEnv   = "WHEELMQ_BIN"
	plantedEnv = "WHEELMQ_PLANTED_BIN"
	hastyEnv   = "WHEELMQ_HASTY_BIN"
	heirEnv    = "WHEELMQ_HEIR_BIN"
)

// The official clients.
const (
	goClientsEnv = "WHEELMQ_GO_CLIENTS"
	classpathEnv = "WHEELMQ_CLIENTS_CLASSPATH"
)

// patch replaces a text that a file of the product holds once.
type patch struct{ file, from, to string }

// additions maps new files of the product to their sources.
var additions = map[string]string{
	"cmd/wheelmq/wall.go":    "testdata/wall.go",
	"clock/boot_id.go":       "testdata/boot_id.go",
	"store/region/synced.go": "testdata/synced.go",
}

// powerPatches prepare for power cuts.
var powerPatches = []patch{
	{"store/region/os.go", "b, err := o.mapShared(f, size)", "noteMapped(path, info); b, err := o.mapShared(f, size)"},
	{"store/region/os.go", "if err := r.flush(", "noteSynced(r.path, int64(from), int64(to)); if err := r.flush("},
	{"store/region/os.go", "if err := syncFileSystem(d)", "noteAllSynced(o.Root); if err := syncFileSystem(d)"},
	{"clock/boot_linux.go", "id, err := os.ReadFile(", "_ = os.ReadFile; id, err := readLabBootID("},
}

// plantedFault makes a master acknowledge before its slaves have the message or the change.
var plantedFault = patch{"internal/failover/quorum/quorum.go", "q.confirmed = max(q.confirmed, held)", "q.confirmed = max(end, held)"}

// hastyDuplicates makes a master answer a duplicate before the first message is durable.
var hastyDuplicates = patch{"broker/internal/admit/dedup/request.go", "return r.putNotes(rec, done)",
	"res, _, err := r.putNotes(rec, nil); return res, false, err"}

// hastyHeir makes a new master show the end of its log before its slaves have that.
var hastyHeir = patch{"broker/replica/lead.go", "inherits := !byOperator &&", "inherits := false &&"}

func TestMain(m *testing.M) {
	lab.Main(m, func() error { return errors.Join(buildBinaries(), buildClients()) })
}

func root() string { return filepath.Dir(peer.ModuleDir()) }

// buildBinaries takes the ordinary binary under -short, because an overlay compiles the whole product again.
func buildBinaries() error {
	if testing.Short() {
		_, stale := overlaid(powerPatches)
		bin, err := peer.Binary()
		return errors.Join(stale, err, os.Setenv(soundEnv, bin))
	}
	if err := build(soundEnv); err != nil || !*plant {
		return err
	}
	if err := errors.Join(build(plantedEnv, plantedFault), build(heirEnv, hastyHeir)); err != nil || !*withClients {
		return err
	}
	return build(hastyEnv, hastyDuplicates)
}

// overlaid returns the sources of the added and the patched files.
func overlaid(patches []patch) (map[string]string, error) {
	files := make(map[string]string)
	for name, path := range additions {
		source, err := os.ReadFile(path)
		if err != nil {
			return nil, err
		}
		files[name] = string(source)
	}
	for _, p := range patches {
		source, err := os.ReadFile(filepath.Join(root(), p.file))
		if err != nil {
			return nil, err
		}
		text := cmp.Or(files[p.file], string(source))
		if strings.Count(text, p.from) != 1 {
			return nil, fmt.Errorf("%s does not hold %q once: move the patch", p.file, p.from)
		}
		files[p.file] = strings.Replace(text, p.from, p.to, 1)
	}
	return files, nil
}

func buildClients() error {
	if !*withClients {
		return nil
	}
	ctx := context.Background()
	dir, err := peer.Built(ctx, cacheName(goClientsEnv), func(dir string) []string {
		return []string{"go", "build", "-C", peer.ModuleDir(), "-o", dir, "./chaos/grpcclients", "./chaos/onceclients"}
	})
	if err != nil {
		return err
	}
	classpath, err := buildJavaClients(ctx)
	return errors.Join(err, os.Setenv(goClientsEnv, dir), os.Setenv(classpathEnv, classpath))
}

// goClients returns the path of a program with Go clients.
func goClients(name string) string { return filepath.Join(os.Getenv(goClientsEnv), name) }

// serverJar matches the jars whose logging configurations a client would load, which doubles the time of its start.
var serverJar = regexp.MustCompile(`rocketmq-(broker|namesrv|controller|tools)-`)

func buildJavaClients(ctx context.Context) (classpath string, err error) {
	remoting, remotingErr := peer.Classpath(ctx)
	grpc, grpcErr := clients.Newest(clients.Java).Classpath(ctx)
	if err := errors.Join(remotingErr, grpcErr); err != nil {
		return "", err
	}
	jars := slices.DeleteFunc(filepath.SplitList(grpc+":"+remoting), serverJar.MatchString)
	classpath = strings.Join(jars, ":")
	sources := filepath.Join(peer.ModuleDir(), "chaos", "testdata")
	dir, err := peer.Built(ctx, cacheName(classpathEnv), func(dir string) []string {
		return []string{
			"javac", "-J-XX:TieredStopAtLevel=1", "-proc:none", "-cp", classpath, "-d", dir,
			filepath.Join(sources, "Clients.java"), filepath.Join(sources, "Once.java"),
		}
	})
	return dir + ":" + classpath, err
}

func cacheName(variable string) string {
	return fmt.Sprintf("chaos/%.8x", sha256.Sum256([]byte(root()+variable)))
}

// build builds wheelmq for power cuts and with some faults, and sets a variable to its path.
func build(variable string, faults ...patch) error {
	files, err := overlaid(slices.Concat(powerPatches, faults))
	if err != nil {
		return err
	}
	var failure error
	dir, err := peer.Built(context.Background(), cacheName(variable), func(dir string) []string {
		overlay := filepath.Join(dir, "overlay.json")
		failure = writeOverlay(overlay, files)
		return []string{"go", "build", "-C", root(), "-overlay", overlay, "-o", dir, "./cmd/wheelmq"}
	})
	return errors.Join(failure, err, os.Setenv(variable, filepath.Join(dir, "wheelmq")))
}

func writeOverlay(path string, files map[string]string) error {
	replace := make(map[string]string)
	for name, source := range files {
		file := filepath.Join(filepath.Dir(path), filepath.Base(name))
		replace[filepath.Join(root(), name)] = file
		if err := os.WriteFile(file, []byte(source), 0o600); err != nil {
			return err
		}
	}
	overlay, err := json.Marshal(map[string]any{"Replace": replace})
	if err != nil {
		return err
	}
	return os.WriteFile(path, overlay, 0o600)
}
