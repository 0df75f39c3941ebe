package archive

import (
	"slices"
	"testing"
	"time"

	"github.com/wheelmq/wheelmq/internal/testing/assert"
	"github.com/wheelmq/wheelmq/internal/testing/require"
)

func TestVerification_ReportsAndRepairsLostObjects(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct {
		dir    string
		within time.Duration
	}{
		"everything": {"", time.Minute}, "links": {linksDir, time.Minute}, "manifests": {snapshotsDir, 5 * time.Minute},
		"segments": {segmentsDir, 5 * time.Minute}, "files": {filesDir, 5 * time.Minute}, "log": {logDir, 5 * time.Minute},
	} {
		t.Run(name, func(t *testing.T) {
			withMaster(t, func(l *lab, s *server) {
				s.send(60)
				l.passHours(1)
				s.stop() // the chain gets a second writer
				require.NoError(l, s.start())
				s.seconds(2)
				time.Sleep(70 * time.Second)
				l.refuse("PUT", snapshotsDir) // delays the repair
				for _, lost := range slices.Backward(l.bucket.names(c.dir)) {
					l.bucket.set(func() { delete(l.bucket.objects, lost) })
				}
				time.Sleep(c.within)
				s.wantHealth("failed its verification")
				assert.AtLeast(l, s.uploader.ageMs(), c.within.Milliseconds())
				l.comeBack()
				time.Sleep(2 * time.Minute)
				s.wantHealth("")
				l.wantRestore(0, s.content())
				s.stop()
				require.NoError(l, s.start())
				found := s.uploader.Findings()
				require.Len(l, found, 1, "findings after the repair and a restart")
				assert.Contains(l, found[0].Evidence, "has lost objects")
			})
		})
	}
}

func TestVerification_ReportsABucketThatCannotBeRead(t *testing.T) {
	t.Parallel()
	for _, method := range []string{"GET", "LIST"} {
		t.Run(method, func(t *testing.T) {
			withMaster(t, func(l *lab, s *server) {
				time.Sleep(10 * time.Second)
				l.refuse(method, "")
				time.Sleep(time.Minute)
				s.wantHealth("failed its verification")
				l.comeBack()
				time.Sleep(time.Minute)
				s.wantHealth("")
				assert.Len(l, l.bucket.names(snapshotsDir), 1, "nothing was lost")
			})
		})
	}
}

func TestVerification_HealthNamesTheLossAndWhyItsRepairFails(t *testing.T) {
	withMaster(t, func(l *lab, s *server) {
		time.Sleep(10 * time.Second)
		l.refuse("PUT", snapshotsDir)
		for _, lost := range l.bucket.names(snapshotsDir) {
			l.bucket.set(func() { delete(l.bucket.objects, lost) })
		}
		time.Sleep(10 * time.Minute)
		assert.Matches(l, s.uploader.Health().Reason, `failed its verification \(.*snapshot.*\), and its repair is failing: .*`+errFlaky.Error())
		l.comeBack()
		time.Sleep(20 * time.Minute)
		s.wantHealth("")
		l.wantRestore(0, s.content())
	})
}

func TestVerification_ReportsAndRepairsTruncatedObjects(t *testing.T) {
	t.Parallel()
	for _, dir := range []string{filesDir, logDir} {
		t.Run(dir, func(t *testing.T) {
			withMaster(t, func(l *lab, s *server) {
				s.send(60)
				l.passHours(1)
				l.refuse("PUT", snapshotsDir) // delays the repair
				for _, name := range l.bucket.names(dir) {
					l.bucket.set(func() {
						o := l.bucket.objects[name]
						o.data = o.data[:len(o.data)-1]
						l.bucket.objects[name] = o
					})
				}
				time.Sleep(10 * time.Minute)
				s.wantHealth("failed its verification")
				l.comeBack()
				time.Sleep(20 * time.Minute)
				s.wantHealth("")
				l.wantRestore(0, s.content())
			})
		})
	}
}
