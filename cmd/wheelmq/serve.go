package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/signal"
	"runtime"
	"slices"
	"strings"
	"syscall"

	"github.com/sirupsen/logrus"
	"github.com/spf13/cobra"

	"github.com/wheelmq/wheelmq"
	"github.com/wheelmq/wheelmq/config"
	"github.com/wheelmq/wheelmq/internal/base/compat"
	"github.com/wheelmq/wheelmq/internal/text/plaintext"
)

// parts says what a command leaves out or adds.
type parts struct{ withoutNameServer, withoutBroker, controller bool }

// flags holds the options of a server command, except keyFlags.
type flags struct {
	file        string
	set         []string
	freePorts   bool
	printConfig bool
	quiet       bool
	logLevel    string
	logFormat   string
	admin       string
	cpuProfile  string
	test        testFlags
	supervise   superviseFlags
	proxy       proxyFlags

	stray   []string   // ignored arguments
	logFile *scriptLog // nil until the configuration is read, and without a script
}

// adminTokenEnv keeps the token of /admin/ off the command line.
const adminTokenEnv = "WHEELMQ_ADMIN_TOKEN"

// keyFlags are the flags that stand for a key of broker.conf.
var keyFlags = []struct{ flag, key, doc string }{
	{"listen-port", "listenPort", "broker port, 0 for a free one"},
	{"namesrv-port", "namesrvListenPort", "name server port; 0 disables the name server for serve, and picks a free port for namesrv"},
	{"http-port", "httpPort", "port of the console, /health and /metrics, 0 for a free one"},
	{"grpc-port", "grpcPort", "port for gRPC clients, 0 for none, -1 for a free one"},
	{"bind", "bindAddress", "address to bind to"},
	{"store", "storePathRootDir", "store directory"},
}

// freePortsFlag takes free ports for portKeys.
const freePortsFlag = "--free-ports"

var portKeys = []string{"listenPort", "namesrvListenPort", "httpPort"}

func serveCommand(use, short string, p parts) *cobra.Command {
	var f flags
	cmd := &cobra.Command{Use: use, Short: short, Args: cobra.ArbitraryArgs}
	cmd.Flags().SortFlags = false
	f.addSettings(cmd)
	cmd.Flags().StringP("namesrv", "n", "", "external name servers, host:port;host:port (or $"+namesrvEnv+")")
	cmd.Flags().BoolVar(&f.freePorts, freePortsFlag[2:], false, "use a free port for each port that is not set")
	cmd.Flags().BoolVarP(&f.printConfig, "print-config", "p", false, "print the configuration and exit")
	cmd.Flags().BoolVarP(&f.quiet, "quiet", "q", false, "log warnings and errors only")
	cmd.Flags().StringVar(&f.logLevel, "log-level", "info", "debug, info, warn or error; takes precedence over --quiet")
	cmd.Flags().StringVar(&f.logFormat, "log-format", "text", "text or json")
	cmd.Flags().StringVar(&f.admin, "admin-token", "", "bearer token for remote access to /admin/ (or $"+adminTokenEnv+")")
	cmd.Flags().StringVar(&f.cpuProfile, "cpu-profile", "", "write a CPU profile for go tool pprof to this file when the server stops")
	f.proxy.add(cmd, p)
	f.supervise.add(cmd)
	f.test.add(cmd)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		rest := f.takeAssignments(args)
		if runsAsScript() { // many guides write "mqnamesrv start"
			rest = slices.DeleteFunc(rest, func(word string) bool { return word == "start" })
		}
		for i := range rest {
			// A shell splits an unquoted secret at its blanks.
			rest[i] = config.Mask(strings.Join(f.set, " ")+" "+rest[i], rest[i])
		}
		if f.printConfig {
			return f.print(cmd, p, rest)
		}
		f.stray, rest = strayWords(rest, len(f.set) > 0)
		err := noArgs(cmd, rest)
		if err == nil {
			err = profiled(f.cpuProfile, func() error { return serve(cmd, &f, p) })
		}
		return f.closeLogFile(cmd, err)
	}
	cmd.SetFlagErrorFunc(f.closeLogFile)
	return cmd
}

// noArgs rejects positional arguments; they are often the value of a flag that needs "=".
func noArgs(_ *cobra.Command, args []string) error {
	if len(args) > 0 {
		return fmt.Errorf("unexpected %q: write an optional value as --flag=value", args[0])
	}
	return nil
}

var configKeys = config.Keys()

func defaultOf(key string) string {
	for _, k := range configKeys {
		if k.Name == key {
			return k.Default
		}
	}
	panic("wheelmq: a flag stands for the unknown key " + key)
}

// serve runs a server until a signal arrives or its supervisor exits.
func serve(cmd *cobra.Command, f *flags, p parts) error {
	c, err := f.prepare(cmd, p)
	if err != nil {
		return err
	}
	log := c.Log
	limitHeap(c.Config)
	ctx, stop := signal.NotifyContext(context.Background(), stopSignals()...)
	defer stop()
	ctx = f.supervise.follow(ctx, cmd.InOrStdin())
	instance, err := wheelmq.Start(ctx, c)
	if err != nil {
		return explainUnwritable(err, c.Config)
	}
	stopped := leaveAddresses(log, fmt.Sprintf("%s-%d", cmd.Name(), c.ListenPort), noticeOf(instance))
	if c.StartedByScript && !c.WithoutBroker && c.NamesrvAddr != "" {
		awaitRegistration(ctx, instance)
	}
	if err := f.ready(cmd, log, instance, c.Config, c.Test); err != nil {
		return errors.Join(err, instance.Close(context.Background()))
	}
	broken := make(chan error, 1)
	if c.Test == nil { // a test breaks its server on purpose
		go func() {
			if err := watchBroken(ctx, instance, c.StorePathRootDir, log); err != nil {
				broken <- err
			}
		}()
	}
	select {
	case <-ctx.Done():
	case err := <-broken:
		log.WithError(err).Error("stopping, so that a supervisor can restart the server")
		return errors.Join(err, withinStopTimeout(instance.Close), f.supervise.clear())
	}
	// A second Ctrl-C ends the process at once, other signals do not: timeout(1) sends SIGTERM twice, and a closed
	// terminal sends SIGHUP twice and breaks the pipe of the log.
	discard(syscall.SIGTERM, syscall.SIGHUP, syscall.SIGPIPE)
	stop()
	log.WithField("why", context.Cause(ctx)).Info("stopping")
	notifySystemd(log, "STOPPING=1")
	err = errors.Join(closeUnlessStuck(instance), f.supervise.clear())
	if err == nil {
		stopped()
		log.Info("stopped")
	}
	return err
}

// discard makes signals harmless. With signal.Ignore, one that arrives during the call would end the process, and each
// write to a client that has gone raises SIGPIPE.
func discard(signals ...os.Signal) {
	signal.Notify(make(chan os.Signal, 1), signals...)
}

// stopSignals returns the signals that stop a server in order. Under nohup SIGHUP stays ignored.
func stopSignals() []os.Signal {
	if signal.Ignored(syscall.SIGHUP) {
		return []os.Signal{os.Interrupt, syscall.SIGTERM}
	}
	return []os.Signal{os.Interrupt, syscall.SIGTERM, syscall.SIGHUP}
}

// prepare builds the configuration and logs its warnings.
func (f *flags) prepare(cmd *cobra.Command, p parts) (c wheelmq.Config, err error) {
	if f.quiet && !cmd.Flags().Changed("log-level") {
		f.logLevel = "warn"
	}
	log, err := newLogger(f, cmd.ErrOrStderr())
	if err != nil {
		return c, err
	}
	// Scripts wait for the ready line, so it goes to stdout when the log level would hide it.
	f.quiet = f.quiet || !log.IsLevelEnabled(logrus.InfoLevel)
	if err := f.supervise.clear(); err != nil {
		return c, err
	}
	if err := f.supervise.awaitConfig(f.file); err != nil {
		return c, err
	}
	c, warnings, err := f.serverConfig(cmd, p)
	if c.Config != nil && c.StartedByScript {
		f.logFile = openScriptLog(c.Config, log, cmd.ErrOrStderr())
		log.AddHook(f.logFile)
		warnings = append(warnings, f.logFile.warnings...)
	}
	if err != nil {
		return c, err
	}
	if len(f.stray) > 0 {
		warnings = append(warnings, fmt.Sprintf("ignoring the arguments %q, as RocketMQ does", strings.Join(f.stray, " ")))
	}
	log.WithFields(logrus.Fields{"version": version, "config": f.file, "set": strings.Join(c.Changed(), ", ")}).Info("starting")
	for _, w := range warnings {
		log.Warn(w)
	}
	if c.StartedByScript && c.Profile == "" {
		log.Info("this server accepts some requests that RocketMQ rejects; to reject them too, set " + compat.ProfileEnv +
			"=5.5.0 in the environment of every server, or profile=5.5.0 in its configuration")
	}
	warnOfTesting(log, c.Test)
	c.Log = log
	c.EventLoops = eventLoops()
	c.AdminToken = cmp.Or(f.admin, os.Getenv(adminTokenEnv))
	return c, nil
}

func noticeOf(i *wheelmq.Instance) readyNotice {
	return readyNotice{i.NameServerAddr(), i.BrokerAddr(), i.HTTPAddr(), os.Getpid(), version, i.GRPCAddr(), i.ControllerAddr()}
}

// ready announces readiness in the ready file, in the log and, with --quiet, on stdout.
func (f *flags) ready(cmd *cobra.Command, log logrus.FieldLogger, i *wheelmq.Instance, cfg *config.Config, test *wheelmq.TestConfig) error {
	notice := noticeOf(i)
	if err := f.supervise.announce(notice); err != nil {
		return err
	}
	line, store := readyLine(i.NameServerAddr(), cfg.NamesrvAddr), cfg.StorePathRootDir
	if test != nil && test.Memory {
		store = "memory"
	}
	if i.BrokerAddr() == "" && i.GRPCAddr() != "" {
		line, store = "boot success, set the endpoints of gRPC clients to "+i.GRPCAddr(), "none"
	}
	if notice.Controller != "" {
		log = log.WithField("controller", notice.Controller)
		if notice.NameServer == "" {
			line, store = "boot success, list this controller in the brokers' controllerAddr", cmp.Or(cfg.ControllerStorePath, store)
		}
	}
	if cfg.StartedByScript && !readApart(cmd.OutOrStdout(), cmd.ErrOrStderr()) {
		// Tests count these words in the merged output, so only RocketMQ's own line may have them.
		line = strings.Replace(line, "boot success", "ready", 1)
	}
	log.WithFields(logrus.Fields{
		"nameServer": i.NameServerAddr(), "broker": i.BrokerAddr(), "http": i.HTTPAddr(), "grpc": i.GRPCAddr(), "store": store,
	}).Info(line)
	notifySystemd(log, "READY=1\nSTATUS="+line)
	if cfg.StartedByScript {
		printStartLines(cmd.OutOrStdout(), f.logFile, notice, cfg)
	}
	if f.quiet {
		fmt.Fprintln(cmd.OutOrStdout(), line)
	}
	return nil
}

// spareProcs is the number of Ps left for timers while every event loop blocks in epoll_wait.
const spareProcs = 2

// eventLoops returns one loop per CPU and, unless $GOMAXPROCS is set, adds spareProcs Ps: a loop in epoll_wait holds
// its P for up to 10 ms.
func eventLoops() int {
	loops := runtime.GOMAXPROCS(0)
	if os.Getenv("GOMAXPROCS") == "" {
		runtime.GOMAXPROCS(loops + spareProcs)
	}
	return loops
}

// readyLine returns the start-up message with the address that clients need.
func readyLine(own, external string) string {
	if addr := cmp.Or(own, external); addr != "" {
		return "boot success, set namesrvAddr to " + addr
	}
	return "boot success, but no client finds this broker: it has no name server, set namesrvAddr"
}

func newLogger(f *flags, out io.Writer) (*logrus.Logger, error) {
	level, err := logrus.ParseLevel(strings.TrimSpace(f.logLevel))
	if err != nil || level < logrus.ErrorLevel || level > logrus.DebugLevel {
		return nil, fmt.Errorf("--log-level=%q: expected debug, info, warn or error", f.logLevel)
	}
	log := logTo(out, level)
	switch f.logFormat {
	case "text":
	case "json":
		log.SetFormatter(&logrus.JSONFormatter{})
		log.SetOutput(plaintext.JSON(out))
	default:
		return nil, fmt.Errorf("--log-format=%q: expected text or json", f.logFormat)
	}
	return log, nil
}
