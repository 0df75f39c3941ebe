package main

import (
	"testing"

	"github.com/wheelmq/wheelmq/internal/testing/await"
)

func TestPromote_BackToTheFormerMasterWaitsForIt(t *testing.T) {
	t.Run("with controllers", func(t *testing.T) {
		c := startTrio(t)
		master, slave := c.roles()
		for _, addr := range []string{slave.Address, master.Address, slave.Address, master.Address} {
			expect(t, 0, ": master", "promote "+addr+" --access-key inner --secret-key inner-secret --tls-insecure")
		}
	})
	t.Run("without controllers", func(t *testing.T) {
		serve := func(args ...string) *server {
			return startServer(t, append([]string{"serve", "--free-ports", "--bind=127.0.0.1", "--store=" + t.TempDir()}, args...)...)
		}
		master := serve()
		slave := serve("--namesrv="+master.ready.NameServer, "brokerRole=SLAVE", "brokerId=1")
		await.Until(t, "the first promotion", func() bool {
			code, _ := execute("promote", slave.ready.Broker)
			return code == 0
		})
		for _, s := range []*server{master, slave, master} {
			expect(t, 0, ": master", "promote "+s.ready.Broker)
		}
	})
}
