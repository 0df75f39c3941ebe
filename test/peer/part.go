package peer

import (
	"context"
	"maps"
	"path/filepath"
	"slices"
)

// Part is a server that runs in a process of its own. Its value is WheelMQ's command.
type Part string

// The parts of a cluster.
const (
	NameServer Part = "namesrv"
	Controller Part = "controller"
	Broker     Part = "broker"
)

const controllerMain = "org.apache.rocketmq.controller.ControllerStartup"

// Command writes conf to a file in home and returns the command line that starts the part, Ours or Real.
func (p Part) Command(ctx context.Context, kind, home string, conf map[string]string) ([]string, error) {
	file := filepath.Join(home, string(p)+".conf")
	if kind == Ours {
		bin, err := Binary()
		if err != nil {
			return nil, err
		}
		return []string{bin, string(p), "-c", file}, writeProperties(file, conf)
	}
	classpath, err := Classpath(ctx)
	if err != nil {
		return nil, err
	}
	keys := maps.Clone(busyMachine)
	maps.Copy(keys, conf)
	main := map[Part]string{NameServer: namesrvMain, Controller: controllerMain, Broker: brokerMain}[p]
	return slices.Concat([]string{"java"}, DefaultBrokerJVM, jvmOpens, []string{
		"--add-opens=java.base/java.lang=ALL-UNNAMED", "--add-opens=java.base/jdk.internal.misc=ALL-UNNAMED", // DLedger
		"-XX:+UnlockDiagnosticVMOptions", "-XX:-BytecodeVerificationRemote", // a quicker start
		"-Duser.home=" + home, "-Drocketmq.home.dir=" + home, "-cp", classpath, main, "-c", file,
	}), writeProperties(file, keys)
}
