package main

import (
	"fmt"
	"os"
	"os/exec"
	"regexp"
	"strings"

	v1 "github.com/google/go-containerregistry/pkg/v1"
)

// The layout of the image apache/rocketmq.
const (
	rocketmqUser   = 3000
	defaultVersion = "5.5.0"
	userHome       = "home/rocketmq/"
)

func homeOf(version string) string { return userHome + "rocketmq-" + version }

var versionFormat = regexp.MustCompile(`^\d+\.\d+\.\d+(-incubating)?$`)

// lastPatches has the last patch release of each minor version of RocketMQ. Set-ups mount files under their version's path.
var lastPatches = map[string]int{
	"4.2": 0, "4.3": 2, "4.4": 0, "4.5": 2, "4.6": 1, "4.7": 1, "4.8": 0, "4.9": 8, "5.0": 0, "5.1": 4, "5.2": 0, "5.3": 4, "5.4": 0, "5.5": 1,
}

// applets are the tools that BusyBox provides.
const applets = `awk clear cmp diff dos2unix find gunzip gzip hexdump ifconfig ip killall less more netstat nslookup pidof ping
	tar telnet unzip vi wget which xargs zcat`

var (
	// Manuals, translations and character sets would double the size of the tools.
	unusedFile  = regexp.MustCompile(`^usr/share/|/gconv/`)
	licenceFile = regexp.MustCompile(`^usr/share/(common-licenses/|doc/[^/]+(/copyright)?$)`)
	// Scripts expect a tool both in /bin and in /usr/bin, as on an installed Debian.
	mergedDirectory = regexp.MustCompile(`^(bin|sbin|lib)/`)
)

// rocketmqVariant returns the image that replaces apache/rocketmq, and writes its SBOM.
func (r release) rocketmqVariant(binary string, platform *v1.Platform) (v variant, err error) {
	version, versions, tag := defaultVersion, allVersions(), r.version+"-rocketmq"
	if r.onlyVersion != "" {
		if !versionFormat.MatchString(r.onlyVersion) {
			return v, fmt.Errorf("the RocketMQ version %q is invalid: expected one such as 5.3.2", r.onlyVersion)
		}
		version, versions = r.onlyVersion, []string{r.onlyVersion}
		tag += "-" + version
	}
	rocketmqHome := homeOf(version)
	fetch := exec.Command("../debian/root.sh", platform.Architecture)
	fetch.Stderr = os.Stderr
	out, err := fetch.Output()
	if err != nil {
		return v, fmt.Errorf("fetch Debian's packages: %w", err)
	}
	debian := strings.TrimSpace(string(out))
	all := files{"LICENSES": {mode: 0o644, source: r.licenses}, "usr/bin/wheelmq": {mode: 0o755, source: binary}}
	if err := addSystem(all, debian); err != nil {
		return v, err
	}
	if err := addRocketMQHome(all, version, versions); err != nil {
		return v, err
	}
	v = variant{tag: tag, config: v1.Config{
		Entrypoint: []string{"/" + rocketmqHome + "/bin/docker-entrypoint.sh"},
		Cmd:        []string{"mqnamesrv"},
		Env: []string{
			"PATH=/usr/local/bin:/usr/sbin:/usr/bin:/" + rocketmqHome + "/bin",
			"ROCKETMQ_HOME=/" + rocketmqHome, "ROCKETMQ_VERSION=" + version, runDir,
		},
		User:         fmt.Sprintf("%d:%d", rocketmqUser, rocketmqUser),
		WorkingDir:   "/" + rocketmqHome + "/bin",
		ExposedPorts: map[string]struct{}{"9876/tcp": {}, "10909/tcp": {}, "10911/tcp": {}, "10912/tcp": {}},
		Labels:       r.labels("Apache-2.0 AND LicenseRef-Debian-packages"),
	}}
	if v.layer, err = all.layer(r.created); err != nil {
		return v, err
	}
	return v, writeSBOM(r.path(v.tag, platform, "cdx.json"), v.tag, binary, debian)
}

// addSystem adds Debian's tools, and what their installation would have created.
func addSystem(all files, debian string) error {
	for _, dir := range []string{"bin", "sbin", "lib"} {
		all[dir] = file{link: "usr/" + dir}
	}
	for _, name := range strings.Fields(applets) {
		all["usr/bin/"+name] = file{link: "busybox"}
	}
	// RocketMQ's older images have Bash as sh, and health checks use its /dev/tcp.
	all["usr/bin/sh"], all["usr/bin/nc"] = file{link: "bash"}, file{link: "nc.openbsd"}
	all["tmp/"], all["var/tmp/"] = file{mode: 0o1777}, file{mode: 0o1777}
	all["usr/local/bin/"], all["var/log/"] = file{mode: 0o755}, file{mode: 0o755}
	all["root/"] = file{mode: 0o700}
	for name, text := range map[string]string{
		"etc/passwd":        "root:x:0:0::/root:/bin/bash\nrocketmq:x:3000:3000::/home/rocketmq:/bin/bash\n",
		"etc/group":         "root:x:0:\nrocketmq:x:3000:\n",
		"etc/nsswitch.conf": "passwd: files\ngroup: files\nhosts: files dns\n",
		// Only root may use su and runuser, as set-ups do after they have changed the owner of a volume.
		"etc/pam.d/other": "auth required pam_rootok.so\naccount required pam_permit.so\nsession required pam_permit.so\n",
		"usr/share/doc/README": "The tools are unmodified files of the Debian packages in /var/lib/dpkg/status.d. Their licences are\n" +
			"beside this file, and Debian's archive has their sources: apt-get source PACKAGE=VERSION\n",
	} {
		all[name] = file{mode: 0o644, text: text}
	}
	return all.addTree(debian, func(name string) string {
		if unusedFile.MatchString(name) && !licenceFile.MatchString(name) {
			return ""
		}
		return mergedDirectory.ReplaceAllString(name, "usr/$0")
	})
}

func allVersions() []string {
	versions := []string{"4.0.0-incubating", "4.1.0-incubating"}
	for minor, last := range lastPatches {
		for patch := range last + 1 {
			versions = append(versions, fmt.Sprint(minor, ".", patch))
		}
	}
	return versions
}

// addRocketMQHome adds the directory of one version, and a link to it for each of the other versions.
func addRocketMQHome(all files, own string, versions []string) error {
	rocketmqHome := homeOf(own)
	if err := all.addTree("../../../deploy/rocketmq", func(name string) string { return rocketmqHome + "/" + name }); err != nil {
		return err
	}
	// Set-ups edit these with sed, which fails on a missing file. RocketMQ 5 has renamed them.
	logback := file{mode: 0o644, text: "<!-- WheelMQ reads only the path of its log file here. Its full log goes to standard error. -->\n<configuration/>\n"}
	for _, part := range []string{"broker", "client", "controller", "namesrv", "proxy", "tools"} {
		all[rocketmqHome+"/conf/logback_"+part+".xml"] = logback
		all[rocketmqHome+"/conf/rmq."+part+".logback.xml"] = logback
	}
	// A new volume gets the owner of the directory that it covers.
	for _, dir := range []string{userHome + "store/", userHome + "logs/rocketmqlogs/", "root/store/"} {
		all[dir] = file{mode: 0o755}
	}
	for _, version := range versions {
		if version != own {
			all[homeOf(version)] = file{link: "rocketmq-" + own}
		}
		if version < "4.5" { // the images of that time
			all["opt/rocketmq-"+version] = file{link: "../" + rocketmqHome}
		}
	}
	all.addParents()
	for name, f := range all {
		if strings.HasPrefix(name, userHome) {
			f.uid, f.gid = rocketmqUser, rocketmqUser
			all[name] = f
		}
	}
	return nil
}
