package peer

import (
	"archive/zip"
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io/fs"
	"math"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"

	"github.com/wheelmq/wheelmq/internal/testing/await"
)

// QuickJVM are the flags with which a short-lived JVM needs the least processor time.
var QuickJVM = []string{
	"-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1", "-Xms128m",
	"-XX:-PrintWarnings", "-XX:+UnlockDiagnosticVMOptions", "-XX:-BytecodeVerificationRemote",
}

// JavaClient prepares a JVM whose RocketMQ clients wait await.Request for an answer. The program finds that time in
// the property wheelmq.requestMillis, and writes only below home. args are further flags, the class and its arguments.
func JavaClient(ctx context.Context, home, classpath string, args ...string) *exec.Cmd {
	patient, err := patientFlags(home, classpath)
	cmd := exec.CommandContext(ctx, "java", slices.Concat(QuickJVM, []string{
		"-Xmx768m", "-Duser.home=" + home, "-Dfile.encoding=UTF-8",
		fmt.Sprint("-Dwheelmq.requestMillis=", await.Request.Milliseconds()),
	}, patient, args)...)
	cmd.Dir, cmd.Err = home, errors.Join(cmd.Err, err)
	return cmd
}

// patientFlags returns the JVM flags for a classpath with raised timeouts. The changed classes lie below home.
func patientFlags(home, classpath string) (flags []string, err error) {
	dir := filepath.Join(home, "patient")
	for _, jar := range filepath.SplitList(classpath) {
		if clientJar.MatchString(jar) {
			err = errors.Join(err, raiseTimeouts(jar, dir))
		}
	}
	return []string{
		fmt.Sprint("-Dcom.rocketmq.remoting.client.connect.timeout=", await.Request.Milliseconds()),
		"-cp", dir + string(os.PathListSeparator) + classpath,
	}, err
}

var clientJar = regexp.MustCompile(`rocketmq-(client|remoting|tools|proxy)-[\d.]+jar$`)

// builtInTimeouts are the timeouts of the Java client and proxy, in ms, that a program or mqadmin's user cannot always set. A JVM
// loads Netty and its JSON library during its first request, which takes longer on a busy machine. The client then
// closes the connection, and so fails its other requests too.
var builtInTimeouts = []struct {
	class  string
	millis int64
	encode func(millis int64) []byte
}{
	{"client/impl/factory/MQClientInstance", 3000, longConstant}, // routes, and the lock around them
	{"remoting/netty/NettyRemotingClient", 3000, longConstant},   // the lock around a new connection
	{"client/impl/MQAdminImpl", 6000, longConstant},
	{"client/consumer/DefaultMQPullConsumer", 10_000, longConstant},
	{"client/trace/AsyncTraceDispatcher$AsyncDataSendTask", 5000, longConstant},
	{"client/ClientConfig", 3000, intField},
	{"client/producer/DefaultMQProducer", 3000, intField},
	{"tools/admin/DefaultMQAdminExt", 5000, longConstant},
	{"proxy/service/admin/DefaultAdminService", 3000, longSeconds}, // the proxy exits if it cannot create its topic
	{"proxy/service/route/TopicRouteService$1", 3000, longSeconds},
	{"proxy/service/metadata/ClusterMetadataService$ClusterTopicConfigCacheLoader", 3000, longConstant},
	{"proxy/service/metadata/ClusterMetadataService$ClusterSubscriptionGroupConfigCacheLoader", 3000, longConstant},
}

// longConstant is an entry of a class file's constant pool.
func longConstant(n int64) []byte {
	const tag = 5
	return binary.BigEndian.AppendUint64([]byte{tag}, uint64(n))
}

func longSeconds(millis int64) []byte { return longConstant(millis / 1000) }

// intField is the bytecode that initializes a field. Its operand holds at most 32 seconds.
func intField(n int64) []byte {
	const sipush, putfield = 0x11, 0xb5
	return append(binary.BigEndian.AppendUint16([]byte{sipush}, uint16(min(n, math.MaxInt16))), putfield)
}

// raiseTimeouts copies a jar's classes with builtInTimeouts to dir, and changes only these numbers.
func raiseTimeouts(jar, dir string) error {
	archive, err := zip.OpenReader(jar)
	if err != nil {
		return fmt.Errorf("peer: open %s: %w", jar, err)
	}
	defer archive.Close()
	for _, timeout := range builtInTimeouts {
		name := "org/apache/rocketmq/" + timeout.class + ".class"
		class, err := fs.ReadFile(archive, name)
		if errors.Is(err, fs.ErrNotExist) {
			continue
		}
		class = bytes.ReplaceAll(class, timeout.encode(timeout.millis), timeout.encode(await.Request.Milliseconds()))
		file := filepath.Join(dir, name)
		if err := errors.Join(err, os.MkdirAll(filepath.Dir(file), 0o700), os.WriteFile(file, class, 0o600)); err != nil {
			return fmt.Errorf("peer: copy %s: %w", name, err)
		}
	}
	return nil
}
