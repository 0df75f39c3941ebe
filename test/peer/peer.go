package peer

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/wheelmq/wheelmq/internal/testing/await"
)

// startTimeout bounds a start: five seconds on an idle machine, minutes on a very busy one.
var startTimeout = await.Scaled(300 * time.Second)

const (
	namesrvMain = "org.apache.rocketmq.namesrv.NamesrvStartup"
	brokerMain  = "org.apache.rocketmq.broker.BrokerStartup"
)

// jvmOpens are the packages that RocketMQ's store reaches into on Java 9 and
// later; its own start scripts open the same.
var jvmOpens = []string{
	"--add-opens=java.base/java.nio=ALL-UNNAMED",
	"--add-opens=java.base/sun.nio.ch=ALL-UNNAMED",
	"--add-exports=java.base/jdk.internal.ref=ALL-UNNAMED",
}

// DefaultBrokerJVM are the JVM flags of a broker in a functional test: a small
// heap and a compiler that favours start time. A benchmark passes its own.
var DefaultBrokerJVM = []string{
	"-Xms256m", "-Xmx512m", "-XX:MaxDirectMemorySize=512m",
	"-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1", "-Xshare:auto",
}

// ProductionBrokerJVM are the flags of RocketMQ's own start script (both compilers, G1), with
// a heap that leaves room for the page cache of a small machine.
var ProductionBrokerJVM = []string{
	"-server", "-Xms2g", "-Xmx2g", "-XX:+UseG1GC", "-XX:G1HeapRegionSize=16m", "-XX:G1ReservePercent=25",
	"-XX:InitiatingHeapOccupancyPercent=30", "-XX:SoftRefLRUPolicyMSPerMB=0", "-XX:-OmitStackTraceInFastThrow",
	"-XX:MaxDirectMemorySize=4g", "-XX:-UseLargePages",
}

// defaultNamesrvJVM are the JVM flags of the name server.
var defaultNamesrvJVM = []string{
	"-Xms64m", "-Xmx128m", "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1", "-Xshare:auto",
}

// rocketMQ is a real RocketMQ 5.5.0 on free ports: one name server and one broker.
type rocketMQ struct {
	dir       string            // the home of both servers; the store is in dir/store
	conf      map[string]string // broker.conf keys that override the test defaults, except namesrvAddr, which adds name servers
	jvm       []string          // replaces DefaultBrokerJVM
	classpath string

	listenPort, namesrvPort int
	namesrv, broker         *process
}

func (p *rocketMQ) slave() bool { return p.conf["brokerRole"] == "SLAVE" }

// pickPorts finds free ports for both servers.
func (p *rocketMQ) pickPorts() (err error) {
	if p.listenPort, err = FreeBrokerPort(); err != nil {
		return err
	}
	p.namesrvPort, err = FreePort()
	return err
}

// configure writes the two configuration files.
func (p *rocketMQ) configure() error {
	namesrv := map[string]string{
		"listenPort":   strconv.Itoa(p.namesrvPort),
		"bindAddress":  Loopback,
		"rocketmqHome": p.dir,
	}
	broker := map[string]string{
		"brokerClusterName":       "DefaultCluster",
		"brokerName":              "broker-a",
		"brokerId":                "0",
		"brokerIP1":               Loopback,
		"bindAddress":             Loopback,
		"listenPort":              strconv.Itoa(p.listenPort),
		"namesrvAddr":             Address(p.namesrvPort),
		"rocketmqHome":            p.dir,
		"storePathRootDir":        filepath.Join(p.dir, "store"),
		"storePathCommitLog":      filepath.Join(p.dir, "store", "commitlog"),
		"mappedFileSizeCommitLog": strconv.Itoa(64 << 20),
	}
	maps.Copy(broker, p.conf)
	if others := p.conf["namesrvAddr"]; others != "" && !p.slave() { // a slave must ask only those that know its master
		broker["namesrvAddr"] = Address(p.namesrvPort) + ";" + others
	}
	return errors.Join(
		writeProperties(filepath.Join(p.dir, "namesrv.conf"), namesrv),
		writeProperties(filepath.Join(p.dir, "broker.conf"), broker))
}

// writeProperties writes a Java properties file. Non-ASCII values are not needed here.
func writeProperties(path string, values map[string]string) error {
	var b strings.Builder
	for _, key := range slices.Sorted(maps.Keys(values)) {
		fmt.Fprintf(&b, "%s=%s\n", key, strings.ReplaceAll(values[key], `\`, `\\`))
	}
	if err := os.WriteFile(path, []byte(b.String()), 0o600); err != nil {
		return fmt.Errorf("peer: write configuration: %w", err)
	}
	return nil
}

// launch starts the two JVMs on the prepared directory.
func (p *rocketMQ) launch(ctx context.Context) (err error) {
	ctx, cancel := context.WithTimeout(ctx, startTimeout)
	defer cancel()
	jvm := p.jvm
	if jvm == nil {
		jvm = DefaultBrokerJVM
	}
	p.namesrv, err = startProcess("name server",
		p.java(defaultNamesrvJVM, namesrvMain, "namesrv.conf"), "")
	if err != nil {
		return err
	}
	p.broker, err = startProcess("broker", p.java(jvm, brokerMain, "broker.conf"), "")
	if err != nil {
		return err
	}
	if p.slave() { // it rejects sends and registers no topics
		return p.broker.waitReady(ctx, func(ctx context.Context) error { return probeOffset(ctx, Address(p.listenPort)) })
	}
	err = p.broker.waitReady(ctx, func(ctx context.Context) error { return probeSend(ctx, Address(p.listenPort)) })
	if err != nil {
		return err
	}
	return p.namesrv.waitReady(ctx, func(ctx context.Context) error { return probeRoute(ctx, Address(p.namesrvPort)) })
}

// java returns the command of one server, which logs under user.home.
func (p *rocketMQ) java(jvm []string, main, conf string) *exec.Cmd {
	var properties []string // RocketMQ takes its TLS settings as system properties only
	for key, value := range p.conf {
		if strings.HasPrefix(key, "tls.") {
			properties = append(properties, "-D"+key+"="+value)
		}
	}
	args := slices.Concat(jvm, jvmOpens, properties, []string{
		"-Duser.home=" + p.dir, "-cp", p.classpath, main, "-c", filepath.Join(p.dir, conf),
	})
	cmd := exec.Command("java", args...)
	cmd.Dir = p.dir
	cmd.Env = append(os.Environ(), "ROCKETMQ_HOME="+p.dir, "NAMESRV_ADDR=")
	return cmd
}

// halt stops the broker first, so that it can still unregister.
func (p *rocketMQ) halt() error {
	err := errors.Join(p.broker.stop(), p.namesrv.stop())
	p.broker, p.namesrv = nil, nil
	return err
}

// kill ends both servers at once. The store stays for a later launch.
func (p *rocketMQ) kill() {
	p.broker.kill()
	p.namesrv.kill()
	p.broker, p.namesrv = nil, nil
}
