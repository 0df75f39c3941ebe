package release_test

import "testing"

// previousCommit is the version that upgrades start from.
const previousCommit = "3516db8"

// packageKind holds the commands of a package manager.
type packageKind struct{ extension, install, remove string }

var (
	deb = packageKind{"deb", `dpkg -i "$1"`, "dpkg -r wheelmq"}
	rpm = packageKind{"rpm", `rpm -U --nodeps "$1"`, "rpm -e wheelmq"} // Debian's rpm database is empty
)

func TestInstallUpgradeRemove(t *testing.T) {
	current, previous := built(t), release{t.TempDir(), "0.0.1"}
	useTools(t, "goreleaser")
	host(t).run("testdata/previous.sh", previousCommit, platform, previous.dir)
	mounts := map[string]string{"from": previous.dir, "to": current.dir}
	from, to := release{"/mnt/from", previous.version}, release{"/mnt/to", current.version}

	t.Run("deb", func(t *testing.T) {
		root := bootDebian(t, mounts)
		deb.lifecycle(root, from, to)
		root.script(`dpkg --purge wheelmq; test ! -e /var/lib/wheelmq; test ! -e /etc/wheelmq`)
		root.script(deb.install, to.file("deb"))
		root.fill()
		root.script("systemctl disable --now wheelmq; "+deb.install, to.file("deb"))
		root.expect("systemctl show -p ActiveState,UnitFileState wheelmq", "ActiveState=inactive\nUnitFileState=disabled")
	})
	t.Run("rpm", func(t *testing.T) { rpm.lifecycle(bootDebian(t, mounts), from, to) })
	t.Run("archive", func(t *testing.T) {
		root := bootDebian(t, mounts)
		const install = `tar -xzf "$1" -C /usr/local/bin wheelmq; systemd-run --unit=mq wheelmq serve --store /srv/mq`
		root.script(install, from.file("tar.gz"))
		root.await("wheelmq healthcheck --json", `"up"`)
		root.fill()
		root.script("systemctl stop mq; "+install, to.file("tar.gz"))
		root.await("journalctl -u mq", "version=v"+to.version)
		root.await("wheelmq healthcheck --json", `"up"`)
		root.expectFilled()
	})
	t.Run("image", func(t *testing.T) {
		old, upgraded := unpack(t, previous), unpack(t, current)
		inside, stop := withRunc(t, old)
		inside.fill()
		stop()
		host(t).run("mv", "-T", old.volume(), upgraded.volume())
		inside, stop = withRunc(t, upgraded)
		inside.expectFilled()
		stop()
	})
}

func (k packageKind) lifecycle(root shell, from, to release) {
	root.script(k.install, from.file(k.extension))
	root.await("wheelmq healthcheck --json", `"up"`)
	root.fill()
	root.script("echo fileReservedTime=99 >>/etc/wheelmq/broker.conf")

	// With Type=notify the server is ready when the package manager returns.
	root.script(k.install, to.file(k.extension))
	root.expectFilled()
	root.await("journalctl -u wheelmq", "version=v"+to.version)
	root.expect("systemctl show -p StatusText wheelmq", "boot success")
	root.expect("systemctl is-enabled wheelmq", "enabled")
	root.expect("wheelmq config print --running fileReservedTime", "99")
	root.expect("stat -c %U:%G:%a /etc/wheelmq/broker.conf /var/lib/wheelmq", "root:wheelmq:640\nwheelmq:wheelmq:750")
	root.script(`cd /proc/$(systemctl show -P MainPID wheelmq)
		grep "^Uid:.$(id -u wheelmq)" status; grep '^Seccomp:.2' status; grep ' / ro,' mountinfo
		test -z "$(systemd-analyze verify --man=no wheelmq.service 2>&1)"
		systemd-analyze security --threshold=20 wheelmq
		test -z "$(journalctl _PID=${PWD##*/} | grep 'kernel refuses')"
		test -s /usr/share/man/man1/wheelmq.1.gz`)

	root.run("systemctl", "kill", "--signal=KILL", "--kill-whom=main", "wheelmq")
	root.await("systemctl show -p NRestarts,ActiveState wheelmq", "NRestarts=1\nActiveState=active")
	root.expectFilled()

	root.script(k.remove + `; test ! -e /usr/bin/wheelmq; test -z "$(find /etc/systemd /usr -name '*wheelmq*')"`)
	root.expect("systemctl show -p ActiveState wheelmq", "=inactive")
	root.script(k.install, to.file(k.extension))
	root.expectFilled()
}
